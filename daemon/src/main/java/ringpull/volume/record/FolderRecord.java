package ringpull.volume.record;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Splitter;
import java.io.BufferedReader;
import java.io.BufferedWriter;
import java.io.IOException;
import java.io.Writer;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.UserDefinedFileAttributeView;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.host.os.Descriptor;
import ringpull.volume.disk.RecordAccess;
import ringpull.volume.disk.TargetFolder;
import ringpull.volume.disk.UnnamedFile;
import ringpull.volume.list.Bookkeeping;
import ringpull.volume.list.RelativePath;

/**
 * Which version of a {@code ring://} name a folder has, and which of its files {@code pull --to} wrote. The record is in the folder,
 * so all nodes that mount it agree. Each entry is the name of an empty directory: that works on every file system, is never half
 * written, and adds no file that a loader or a checksum list would pick up.
 *
 * <p>A directory for each file would cost a packed tree as much as its files. Its entries are the lines of the file {@value #LIST}
 * there, which is replaced in one step.
 *
 * <p>Release 0.2.0 kept the version in an extended attribute. It is read, and removed at the next write.
 */
public final class FolderRecord {
    private static final String VERSION = "version-";
    private static final String INCOMPLETE = VERSION + "incomplete";

    /** The digest, and the path in Base64. */
    private static final Pattern FILE = Pattern.compile("([0-9a-f]{64})\\.([\\w-]+)");

    /** A longer entry continues in a subdirectory. */
    private static final int NAME_CHARS_MAX = 200;

    private static final String CONTINUED = "+";
    private static final String LIST = "files";
    private static final long LIST_BYTES_MAX = 400L << 20;

    private static final int FILE_MODE = 0666;
    private static final int DEPTH_MAX = 30;
    private static final int ATTRIBUTE_BYTES_MAX = 128;

    private final TargetFolder target;
    private final String name;

    /** A file with this content, or an empty folder if the digest is that of no bytes. */
    public record Written(String path, Digest digest) {}

    public FolderRecord(TargetFolder target, String name) {
        this.target = target;
        this.name = name;
    }

    /** Returns the folder's version, or an empty text if that is incomplete or unknown. Empty if the name was never written there. */
    public static Optional<String> version(Path folder, String name) {
        Optional<String> recorded = recorded(folder, name);
        Optional<String> marked = attribute(folder, name);
        if (recorded.isPresent() && (marked.isEmpty() || marked.equals(recorded))) {
            return recorded;
        }
        if (recorded.isEmpty() && marked.isPresent()) {
            return marked;
        }
        return isOfEarlierRelease(folder, name) ? Optional.of("") : Optional.empty();
    }

    /** Whether release 0.2.0 may have written the folder last. Without extended attributes it left no sign. */
    public static boolean isOfEarlierRelease(Path folder, String name) {
        Optional<String> recorded = recorded(folder, name);
        Optional<String> marked = attribute(folder, name);
        if (recorded.isPresent() || marked.isPresent()) {
            return marked.isPresent() && !marked.equals(recorded);
        }
        try (Descriptor open = Descriptor.openFolder(folder)) {
            return !open.supportsAttributes()
                    && !TargetFolder.names(folder).stream().allMatch(Bookkeeping::isLock);
        } catch (IOException e) {
            return false;
        }
    }

    private static Optional<String> recorded(Path folder, String name) {
        try {
            List<String> versions = TargetFolder.names(folder.resolve(Bookkeeping.state(name))).stream()
                    .filter(entry -> entry.startsWith(VERSION))
                    .toList();
            return versions.stream()
                    .findFirst()
                    .map(entry -> versions.size() > 1 || entry.equals(INCOMPLETE)
                            ? ""
                            : "sha256:" + entry.substring(VERSION.length()));
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    /** The version that release 0.2.0 has written. */
    public static Optional<String> attribute(Path folder, String name) {
        ByteBuffer value = ByteBuffer.allocate(ATTRIBUTE_BYTES_MAX);
        try {
            Files.getFileAttributeView(folder, UserDefinedFileAttributeView.class)
                    .read(name, value);
            return Optional.of(UTF_8.decode(value.flip()).toString());
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    /** A remaining attribute would contradict the record. */
    private void removeAttribute() throws IOException {
        if (attribute(target.path(), name).isPresent()) {
            Files.getFileAttributeView(target.path(), UserDefinedFileAttributeView.class)
                    .delete(name);
        }
    }

    /** Returns the files that the record lists. A path has several entries if an update was interrupted. */
    public List<Written> files() throws IOException {
        List<Written> files = new ArrayList<>();
        entries().forEach(entry -> parse(entry).ifPresent(files::add));
        Optional<Path> list = list();
        if (list.isPresent()) {
            if (Files.size(list.get()) > LIST_BYTES_MAX) {
                throw new IOException(target.displayPath().resolve(state() + "/" + LIST) + " is too large: remove it");
            }
            try (BufferedReader lines = Files.newBufferedReader(list.get(), StandardCharsets.ISO_8859_1)) {
                for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                    parse(line).ifPresent(files::add);
                }
            }
        }
        return files;
    }

    private static Optional<Written> parse(String entry) {
        Matcher parts = FILE.matcher(entry);
        try {
            return parts.matches()
                    ? Optional.of(new Written(
                            new String(Base64.getUrlDecoder().decode(parts.group(2)), UTF_8),
                            Digest.parse("sha256:" + parts.group(1))))
                    : Optional.empty();
        } catch (IllegalArgumentException e) {
            return Optional.empty(); // Ringpull did not write this entry.
        }
    }

    /** Closes the record to the users who cannot read all of these files. */
    public void restrictTo(Stream<Path> files) throws IOException {
        if (target.isFolder(state())) {
            try (Descriptor directory = target.enter(state())) {
                RecordAccess.restrict(directory, files);
            }
        }
    }

    /** Called before the first change, with the files that are there and those that will be written. Durable when it returns. */
    public void begin(Iterable<Written> files, boolean isPacked) throws IOException {
        try (Descriptor top = target.enter(RelativePath.TOP);
                UnnamedFile newFile = UnnamedFile.in(top, FILE_MODE)) {
            restrictTo(Stream.of(newFile.path())); // the record may be older than this command's umask
        }
        Set<String> entries = put(files, isPacked || list().isPresent());
        target.sync(); // once the record has a version, the files of release 0.2.0 are not looked up again
        entries.add(INCOMPLETE);
        replace(entries);
        removeAttribute();
    }

    /** Called after the last change. The files, and then the version, are durable when it returns. */
    public void complete(Iterable<Written> files, Digest root, boolean isPacked) throws IOException {
        Set<String> entries = put(files, isPacked);
        target.sync();
        Optional<Path> outdated = isPacked ? Optional.empty() : list();
        if (outdated.isPresent()) {
            Files.delete(outdated.get());
        }
        entries.add(VERSION + root.hex());
        replace(entries);
        removeAttribute();
        target.sync();
    }

    /** Records the files, and returns the directories that this needs. */
    private Set<String> put(Iterable<Written> files, boolean asList) throws IOException {
        Set<String> entries = new HashSet<>();
        if (!asList) {
            files.forEach(file -> entries.add(entry(file)));
            add(entries);
            return entries;
        }
        target.sync(); // a file must be gone before its entry is
        try (Descriptor folder = target.enter(state());
                UnnamedFile list = UnnamedFile.in(folder, FILE_MODE)) {
            Writer lines = new BufferedWriter(Channels.newWriter(list.channel(), UTF_8));
            for (Written file : files) {
                lines.append(entry(file)).append('\n');
            }
            lines.flush();
            target.checkLock();
            list.replace(LIST);
        }
        return entries;
    }

    private RelativePath state() {
        return new RelativePath(Bookkeeping.state(name));
    }

    private Optional<Path> list() {
        return target.find(state().resolve(new RelativePath(LIST)))
                .filter(file -> Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS));
    }

    private static String entry(Written file) {
        return file.digest.hex() + "."
                + Base64.getUrlEncoder().withoutPadding().encodeToString(file.path.getBytes(UTF_8));
    }

    private Set<String> entries() throws IOException {
        Set<String> entries = new HashSet<>();
        collect(target.path().resolve(Bookkeeping.state(name)), "", entries);
        return entries;
    }

    private static void collect(Path directory, String prefix, Set<String> entries) throws IOException {
        if (prefix.length() > DEPTH_MAX * NAME_CHARS_MAX || !Files.isDirectory(directory, LinkOption.NOFOLLOW_LINKS)) {
            return;
        }
        for (String part : TargetFolder.names(directory)) {
            if (part.endsWith(CONTINUED)) {
                collect(directory.resolve(part), prefix + part.substring(0, part.length() - 1), entries);
            } else if (part.startsWith(VERSION) || FILE.matcher(prefix + part).matches()) {
                entries.add(prefix + part);
            }
        }
    }

    private void add(Set<String> entries) throws IOException {
        target.checkLock();
        Set<String> present = entries();
        for (String entry : entries) {
            if (!present.contains(entry)) {
                RelativePath path = pathOf(entry);
                try (Descriptor above = target.enter(path.parent())) {
                    Files.createDirectory(above.path().resolve(path.name()));
                }
                target.syncEmptyFolderLater(path);
            }
        }
    }

    private void replace(Set<String> entries) throws IOException {
        add(entries);
        target.syncLater(state());
        for (String entry : entries()) {
            if (!entries.contains(entry)) {
                remove(pathOf(entry));
            }
        }
        target.sync();
    }

    private void remove(RelativePath entry) throws IOException {
        for (RelativePath path = entry; path.names().size() > 1; path = path.parent()) {
            try (Descriptor above = target.enter(path.parent())) {
                Files.deleteIfExists(above.path().resolve(path.name()));
                if (!path.equals(entry)) {
                    target.forgetFolders();
                }
            } catch (DirectoryNotEmptyException e) {
                return; // Another entry begins in the same way.
            }
        }
    }

    private RelativePath pathOf(String entry) {
        List<String> names = new ArrayList<>(List.of(Bookkeeping.state(name)));
        List<String> parts = Splitter.fixedLength(NAME_CHARS_MAX).splitToList(entry);
        parts.subList(0, parts.size() - 1).forEach(part -> names.add(part + CONTINUED));
        names.add(parts.getLast());
        return new RelativePath(names);
    }
}
