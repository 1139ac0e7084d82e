package ringpull.volume.folder;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.tar.TarEntry;
import ringpull.core.tar.TarReader;
import ringpull.host.os.Descriptor;
import ringpull.host.os.Inode;
import ringpull.volume.disk.FreeSpace;
import ringpull.volume.disk.TargetFolder;
import ringpull.volume.disk.VerifiedInput;
import ringpull.volume.folder.PlacedLayer.State;
import ringpull.volume.list.RelativePath;

/** Unpacks one archive into a folder. Existing files are never changed. */
final class ArchiveExtraction {
    private static final int ENTRIES_MAX = 1_000_000;
    private static final int STEP_BYTES = 1 << 16;

    private static final int SKIPPED_NAMED_MAX = 100;

    /** The paths of an archive's new files are kept in memory, so that they can be removed if it fails. */
    static final long PATH_CHARS_MAX = 32L << 20;

    /** The space that is assumed for a folder, a link or an empty file. */
    private static final int ENTRY_BYTES = 4096;

    private final TargetFolder target;
    private final RelativePath top;
    private final RelativePath prefix;

    /** The threads that write files add to this. */
    private final List<RelativePath> created = Collections.synchronizedList(new ArrayList<>());

    private final List<String> skipped = new ArrayList<>();

    private long pathChars;

    private int written;
    private int same;
    private int left;
    private Optional<String> conflict = Optional.empty();

    /**
     * @param top the folder that all files must be in
     * @param prefix the folder that the entries' names are relative to
     */
    ArchiveExtraction(TargetFolder target, RelativePath top, RelativePath prefix) {
        this.target = target;
        this.top = top;
        this.prefix = prefix;
    }

    /**
     * Unpacks and verifies the archive. If that fails, or an existing file differs, everything that it has created is removed again.
     *
     * @throws IllegalArgumentException if an entry is outside the top folder
     */
    void run(VerifiedInput packed) throws IOException, DigestMismatch, InterruptedException {
        boolean isComplete = false;
        try (InputStream plain = Compression.decompress(packed);
                ArchiveFiles files = new ArchiveFiles(target, created::add)) {
            enter(top).close();
            run(TarReader.lenient(plain), files);
            files.flush();
            packed.finish();
            isComplete = conflict.isEmpty();
        } finally {
            if (!isComplete) {
                undo();
            }
        }
    }

    /** Removes everything that it has created. */
    void undo() {
        created.reversed().forEach(this::remove);
        target.forgetFolders();
        left += written;
        written = 0;
    }

    private void remove(RelativePath path) {
        try (Descriptor folder = target.enter(path.parent())) {
            Files.delete(folder.path().resolve(path.name()));
        } catch (IOException e) {
            // Another program has changed the folder. The first error is the one to report.
        }
    }

    private Descriptor enter(RelativePath folder) throws IOException {
        return target.enter(folder, this::remember);
    }

    private void remember(RelativePath path) {
        created.add(path);
        count(path);
    }

    private void count(RelativePath path) {
        target.spend(ENTRY_BYTES);
        pathChars += path.text().length();
    }

    private void run(TarReader archive, ArchiveFiles files) throws IOException, InterruptedException {
        int entries = 0;
        for (Optional<TarEntry> entry = archive.next(); entry.isPresent(); entry = archive.next()) {
            entries++;
            if (entries > ENTRIES_MAX || pathChars > PATH_CHARS_MAX) {
                throw new IOException("the archive exceeds the limit of " + ENTRIES_MAX + " entries, or of "
                        + (PATH_CHARS_MAX >> 20) + " MiB for their paths");
            }
            put(entry.get(), archive.content(), files);
        }
    }

    private void put(TarEntry entry, InputStream content, ArchiveFiles files) throws IOException, InterruptedException {
        RelativePath path = parse(entry.name());
        boolean isTop = path.equals(top) && entry.type() == TarEntry.Type.FOLDER;
        if (!isTop && !path.isBelow(top)) {
            throw new IllegalArgumentException("the archive has a file outside of " + top + ": " + path);
        }
        files.await(path);
        switch (entry.type()) {
            case FOLDER -> folder(path);
            case FILE -> file(entry, path, content, files);
            case SYMBOLIC_LINK -> symbolicLink(path, entry.link());
            case HARD_LINK -> {
                files.await(parse(entry.link()));
                hardLink(path, parse(entry.link()));
            }
            default -> skip(path, "is a device or a pipe");
        }
    }

    private RelativePath parse(String name) {
        try {
            return prefix.resolve(RelativePath.parse(name));
        } catch (IllegalArgumentException e) {

            throw new IllegalArgumentException(
                    "the archive has " + e.getMessage() + ": " + RelativePath.brief(name), e);
        }
    }

    void folder(RelativePath path) throws IOException {
        int before = created.size();
        try (Descriptor folder = enter(path)) {
            if (created.size() > before) {
                FreeSpace.check(folder, ENTRY_BYTES);
            }
        }
    }

    private void file(TarEntry entry, RelativePath path, InputStream content, ArchiveFiles files)
            throws IOException, InterruptedException {
        try (Descriptor folder = enter(path.parent())) {
            if (isWanted(path, folder.path().resolve(path.name()), there -> hasContent(there, content))) {
                if (entry.sizeBytes() == 0) {
                    FreeSpace.check(folder, ENTRY_BYTES);
                }
                count(path);
                written++;
                files.add(path, entry.mode(), entry.sizeBytes(), content, _ -> {});
            }
        }
    }

    void symbolicLink(RelativePath path, String link) throws IOException {
        if (!RelativePath.staysInside(
                link, path.parent().names().size() - top.names().size())) {
            skip(path, "is a link that may lead out of the folder");
            return;
        }
        Path to = Path.of(link);
        place(
                path,
                there -> target.createLink(there, to),
                there -> Files.isSymbolicLink(there)
                        && Files.readSymbolicLink(there).equals(to));
    }

    void hardLink(RelativePath path, RelativePath link) throws IOException {
        if (!link.isBelow(top)) {
            skip(path, "is a link that leads out of the folder");
            return;
        }
        try (Descriptor folder = enter(link.parent())) {
            Path to = folder.path().resolve(link.name());
            if (!Files.isRegularFile(to, LinkOption.NOFOLLOW_LINKS)) {
                skip(path, "is a hard link to a missing file");
                return;
            }
            place(path, there -> Files.createLink(there, to), there -> isSameFile(there, to));
        }
    }

    /** Gives a complete file its name. Returns false if that name exists. */
    boolean rename(Path part, RelativePath path) throws IOException {
        int before = written;
        place(path, there -> Files.move(part, there), there -> isSameFile(there, part));
        return written > before;
    }

    private static boolean isSameFile(Path there, Path file) throws IOException {
        return Files.isRegularFile(there, LinkOption.NOFOLLOW_LINKS) && Files.mismatch(there, file) < 0;
    }

    private interface Maker {
        void make(Path there) throws IOException;
    }

    private interface Comparison {
        boolean isSame(Path there) throws IOException;
    }

    private void place(RelativePath path, Maker maker, Comparison comparison) throws IOException {
        try (Descriptor folder = enter(path.parent())) {
            Path there = folder.path().resolve(path.name());
            if (isWanted(path, there, comparison)) {
                FreeSpace.check(folder, ENTRY_BYTES);
                maker.make(there);
                remember(path);
                written++;
            }
        }
    }

    /** Whether an entry is to be created. One that exists is compared. */
    private boolean isWanted(RelativePath path, Path there, Comparison comparison) throws IOException {
        if (Inode.at(there).isEmpty()) {
            left += conflict.isPresent() ? 1 : 0;
            return conflict.isEmpty();
        }
        if (comparison.isSame(there)) {
            same++;
            target.syncLater(path); // another program may have left it without a sync
        } else {
            differs(path);
        }
        return false;
    }

    /** Whether a path is a regular file with exactly the bytes of a stream. */
    static boolean hasContent(Path there, InputStream content) throws IOException {
        if (!Files.isRegularFile(there, LinkOption.NOFOLLOW_LINKS)) {
            return false;
        }
        try (InputStream existing = Files.newInputStream(there, LinkOption.NOFOLLOW_LINKS)) {
            byte[] expected = content.readNBytes(STEP_BYTES);
            while (expected.length > 0 && Arrays.equals(expected, existing.readNBytes(expected.length))) {
                expected = content.readNBytes(STEP_BYTES);
            }
            return expected.length == 0 && existing.read() < 0;
        }
    }

    /** From now on, files are only compared, because the folder may have another version. */
    void differs(RelativePath path) {
        conflict = conflict.or(() -> Optional.of(path.toString()));
        skip(path, "exists with different content, and was not changed");
    }

    /** The first existing file that has other content. */
    Optional<String> conflict() {
        return conflict;
    }

    void skip(RelativePath path, String why) {
        left++;
        if (skipped.size() < SKIPPED_NAMED_MAX) {
            skipped.add(path + " " + why);
        }
    }

    State state() {
        if (left > 0) {
            return State.FAILED;
        }
        return written == 0 && same > 0 ? State.SAME : State.UNPACKED;
    }

    String note() {
        String counts = "files written: " + written + ", already there: " + same;
        return left == 0 ? counts : String.join("; ", skipped) + "; " + counts + ", left out: " + left;
    }
}
