package ringpull.volume.folder;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Digest;
import ringpull.core.files.FileProblem;
import ringpull.host.os.Descriptor;
import ringpull.host.os.Processes;
import ringpull.volume.disk.RecordAccess;
import ringpull.volume.disk.TargetFolder;
import ringpull.volume.disk.UnnamedFile;
import ringpull.volume.list.ArtifactLayers;
import ringpull.volume.list.RelativePath;
import ringpull.volume.record.CopyRecord;
import ringpull.volume.record.FileDigests;

/**
 * The target of {@code pull --atomic}: a link to one complete version in the directory {@code .NAME.versions} beside it. A version
 * is called {@code NUMBER-DIGITS}, with {@code .partial} until it is complete. All users can read a link, and a digest may be the
 * right to read the files, so that name has only the first digits. {@code NUMBER-DIGITS.files} has the whole digest, and then lists what was written
 * into the version, so that nothing else but {@link Bytecode} is ever removed. Release 0.9.0 put the whole digest into the name instead. Used by one thread.
 */
public final class AtomicFolder implements AutoCloseable {
    private static final Pattern VERSION = Pattern.compile("\\d{9}-(?:[0-9a-f]{12}|[0-9a-f]{64})");
    private static final int ID_DIGITS = 12;
    private static final int NUMBER_DIGITS = 9;
    private static final String PARTIAL = ".partial";
    private static final String LIST = ".files";
    private static final int LIST_MODE = 0666;
    private static final String NEXT_LINK = "next";

    private final Path link;
    private final Path directory;
    private final TargetFolder versions;

    /** One for all versions, because they share files. */
    private final Optional<CopyRecord> record;

    private TargetFolder.@Nullable Turn turn;
    private String staged = "";
    private String stagedId = "";

    /** @param link see {@link #check} */
    public AtomicFolder(Path link) throws IOException {
        this.link = link.toAbsolutePath();
        directory = directory(link);
        try {
            versions = TargetFolder.openItself(directory);
        } catch (IOException e) {
            throw FileProblem.writing(directory.resolveSibling(""), e);
        }
        record = CopyRecord.open(versions);
    }

    private static Path directory(Path link) {
        return link.toAbsolutePath().resolveSibling("." + link.toAbsolutePath().getFileName() + ".versions");
    }

    /** Fails unless the path is missing, an empty folder, or such a link. */
    public static void check(Path link) throws IOException {
        Path path = link.toAbsolutePath();
        if (Files.isSymbolicLink(directory(link))) {
            throw new IOException(directory(link) + " is a link: remove it, or choose another path with --to");
        }
        if (isOne(link) || !Files.exists(path, NOFOLLOW_LINKS)) {
            return;
        }
        if (!Files.isDirectory(path, NOFOLLOW_LINKS)
                || !TargetFolder.names(path).isEmpty()
                || path.endsWith(".")
                || !Files.getAttribute(path, "unix:dev").equals(Files.getAttribute(path.resolve(".."), "unix:dev"))) {
            if (!isOne(link)) { // another rank may just have replaced the empty folder
                throw new IOException(link + " exists or is a mount point, and --atomic must replace it with a link:"
                        + " move it away, or name a new path such as " + link.resolve("current"));
            }
        }
    }

    /** Whether this user can only compare the current version. */
    public static boolean isReadOnly(Path link) {
        return isOne(link) && !Files.isWritable(directory(link));
    }

    public static boolean isOne(Path link) {
        return current(link).isPresent();
    }

    /** As {@code FolderRecord#version}. */
    public static Optional<String> version(Path link) {
        Optional<String> name = current(link);
        if (name.isPresent() && Files.isDirectory(link)) {
            return Optional.of(idOf(directory(link), name.get()));
        }
        return Files.isDirectory(directory(link)) ? Optional.of("") : Optional.empty();
    }

    /** The whole digest of a version; empty if this user cannot read it. */
    private static String idOf(Path directory, String version) {
        String digits = version.substring(NUMBER_DIGITS + 1);
        if (digits.length() > ID_DIGITS) {
            return "sha256:" + digits;
        }
        try (BufferedReader lines = Files.newBufferedReader(directory.resolve(version + LIST))) {
            return Optional.ofNullable(lines.readLine())
                    .flatMap(Digest::tryParse)
                    .map(Digest::toString)
                    .orElse("");
        } catch (IOException e) {
            return "";
        }
    }

    private static Optional<String> current(Path link) {
        try {
            Path to = Files.readSymbolicLink(link);
            return Optional.of(String.valueOf(to.getFileName()))
                    .filter(VERSION.asMatchPredicate())
                    .filter(name -> to.equals(target(link, name)));
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    /** Relative, so that the link also works where its folder is mounted under another path. */
    private static Path target(Path link, String version) {
        return Path.of(String.valueOf(directory(link).getFileName()), version);
    }

    /** Other users may be able to write the directory, so every change goes through its descriptor, and follows no link. */
    private Path entry(String name) {
        return versions.path().resolve(name);
    }

    private boolean isFolder(String name) {
        return Files.isDirectory(entry(name), NOFOLLOW_LINKS);
    }

    /** The folder of the current version, if that is this one and lacks no file. */
    public Optional<Path> find(Digest id) {
        Optional<String> name = current(link)
                .filter(this::isFolder)
                .filter(version -> idOf(directory, version).equals(id.toString()));
        try {
            return name.isPresent() && listing(directory.resolve(name.get())).containsAll(list(name.get()))
                    ? name.map(directory::resolve)
                    : Optional.empty();
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    /** Opens a folder from {@link #find}, to compare its files. The caller closes the result. */
    public ArtifactCopy open(Path version, Path store, ArtifactCopy.Progress progress) throws IOException {
        record.ifPresent(CopyRecord::load);
        String name = String.valueOf(version.getFileName());
        restrictList(name, entry(name));
        return new ArtifactCopy(versions.below(name), store, progress, record);
    }

    /** The list has the whole digest, so it is as private as the most private entry of its version. */
    private void restrictList(String name, Path version) {
        try (Descriptor list = Descriptor.openItself(entry(name + LIST))) {
            if (list.isFile() && (int) Files.getAttribute(list.path(), "unix:nlink") == 1) {
                RecordAccess.restrict(list, tree(version).stream().filter(path -> !Files.isSymbolicLink(path)));
            }
        } catch (IOException e) {
            // This user cannot read all of it, and so cannot change it either.
        }
    }

    /**
     * Opens the current version and releases the lock, if that version is recorded to have all these files, or this user can only compare them.
     * The caller closes the result.
     */
    public Optional<ArtifactCopy> openUnchanged(
            Digest id, List<ArtifactLayers.Entry> files, EntrySource source, Path store, ArtifactCopy.Progress progress)
            throws IOException {
        boolean isReadOnly = isReadOnly(link);
        // Release 0.4.0 names the version of a single file after its content.
        Optional<Path> version = isReadOnly && files.size() == 1 ? current(link).map(directory::resolve) : find(id);
        if (version.isPresent()) {
            ArtifactCopy existing = open(version.get(), store, progress);
            if (isReadOnly || existing.plan(files, source).isComplete()) {
                unlock();
                return Optional.of(existing);
            }
            existing.close();
        }
        return Optional.empty();
    }

    public void lock(Runnable onWait) throws IOException, InterruptedException {
        if (turn == null) {
            turn = versions.lock("versions", onWait);
            record.ifPresent(CopyRecord::load);
        }
    }

    public void unlock() {
        if (turn != null) {
            turn.close();
            turn = null;
        }
    }

    /**
     * Begins a new version, with the lock held. The result links the unchanged files of the current version, and those that an
     * interrupted pull of the same version has left. The caller closes it.
     */
    public ArtifactCopy stage(Digest id, Path store, ArtifactCopy.Progress progress) throws IOException {
        List<Path> sources = new ArrayList<>();
        current(link).filter(this::isFolder).map(this::entry).ifPresent(sources::add);
        boolean resumes = false;
        for (String name : versions(PARTIAL)) {
            if (!resumes && isFolder(name + PARTIAL) && id.hex().startsWith(name.substring(NUMBER_DIGITS + 1))) {
                resumes = sources.add(entry(name + PARTIAL));
            } else {
                removePartial(name);
            }
        }
        long last = Stream.of(versions(""), versions(PARTIAL), versions(LIST))
                .flatMap(List::stream)
                .mapToLong(name -> Long.parseLong(name.substring(0, NUMBER_DIGITS)))
                .max()
                .orElse(0);
        staged = String.format(Locale.ROOT, "%09d-%s", last + 1, id.hex().substring(0, ID_DIGITS));
        stagedId = id.toString();
        return new ArtifactCopy(versions.below(staged + PARTIAL), store, progress, record).reusing(sources);
    }

    /**
     * Switches the link to the staged version, whose files must be durable. So is the link when this returns.
     *
     * @param keep the number of versions that stay, including the new one
     * @param hasTimes whether the mtimes of the files belong to the version
     * @param warnings receives the reason why an old version could not be removed
     */
    public void commit(int keep, boolean hasTimes, Consumer<String> warnings) throws IOException {
        Optional<String> previous = current(link);
        Path partial = entry(staged + PARTIAL);
        Set<String> files = listing(partial);
        boolean isNew = previous.isEmpty() || !hasSameFiles(previous.get(), partial, files, hasTimes);
        if (isNew) {
            try (Descriptor top = versions.enter(RelativePath.TOP);
                    UnnamedFile list = UnnamedFile.in(top, LIST_MODE)) {
                list.write(StandardCharsets.UTF_8.encode(stagedId + "\n" + String.join("\n", files) + "\n"));
                list.replace(staged + LIST);
            }
            restrictList(staged, partial);
            versions.checkLock();
            Files.move(partial, entry(staged), StandardCopyOption.ATOMIC_MOVE);
            Files.deleteIfExists(entry(NEXT_LINK));
            Path next = versions.createLink(entry(NEXT_LINK), target(link, staged));
            versions.sync();
            versions.checkLock();
            check(link);
            if (Files.isDirectory(link, NOFOLLOW_LINKS)) {
                Files.delete(link);
            }
            Files.move(next, link, StandardCopyOption.ATOMIC_MOVE);
        }
        TargetFolder.sync(directory.resolve(".."));
        try {
            for (String name : versions(PARTIAL)) {
                removePartial(name);
            }
            if (isNew) {
                removeOld(previous, keep);
            }
        } catch (IOException e) {
            warnings.accept("an old version in " + directory + " cannot be removed (" + FileProblem.describe(e)
                    + "): remove it by hand");
        }
        unlock();
        versions.sync();
    }

    /** Whether the staged version has the same files as the current one. */
    private boolean hasSameFiles(String current, Path partial, Set<String> files, boolean hasTimes) {
        try {
            if (!idOf(directory, current).equals(stagedId) || !files.equals(list(current))) {
                return false;
            }
            for (Path file : tree(partial)) {
                Path old = directory.resolve(current).resolve(partial.relativize(file));
                if (!isEqual(file, old, hasTimes ? "unix:mode,gid,lastModifiedTime" : "unix:mode,gid")) {
                    return false;
                }
            }
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    /** Only files that could not be linked are read, such as those of archives. */
    private static boolean isEqual(Path file, Path old, String attributes) throws IOException {
        if (Files.isDirectory(file, NOFOLLOW_LINKS)) {
            return Files.isDirectory(old, NOFOLLOW_LINKS);
        }
        if (Files.isSymbolicLink(file)) {
            return Files.readSymbolicLink(file).equals(Files.readSymbolicLink(old));
        }
        return Files.readAttributes(file, attributes).equals(Files.readAttributes(old, attributes, NOFOLLOW_LINKS))
                && Files.mismatch(file, old) < 0;
    }

    private void removePartial(String name) throws IOException {
        versions.checkLock();
        try (Descriptor partial = Descriptor.openFolderItself(entry(name + PARTIAL))) {
            empty(partial);
        }
        Files.delete(entry(name + PARTIAL));
    }

    /** Follows no link, even if one replaces a folder meanwhile. */
    private void empty(Descriptor folder) throws IOException {
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(folder.path())) {
            for (Path entry : entries) {
                if (Files.isDirectory(entry, NOFOLLOW_LINKS)) {
                    try (Descriptor below = Descriptor.openFolderItself(entry)) {
                        empty(below);
                    }
                }
                delete(entry);
            }
        } catch (DirectoryIteratorException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    private void delete(Path path) throws IOException {
        new FileDigests(record).relink(path, () -> Files.delete(path));
    }

    private void removeOld(Optional<String> previous, int keep) throws IOException {
        // The previous version comes first: a killed pull may have left a later one that was never current.
        List<String> old = Stream.concat(previous.stream(), versions(LIST).stream())
                .distinct()
                .filter(name -> !name.equals(staged))
                .skip(keep - 1L)
                .toList();
        for (String name : old) {
            Path folder = directory.resolve(name);
            if (Files.isDirectory(folder, NOFOLLOW_LINKS)) {
                if (isInUse(folder)) {
                    continue;
                }
                versions.checkLock();
                remove(name, list(name));
            }
            Files.deleteIfExists(entry(name + LIST));
        }
        for (String name : versions("")) {
            Path folder = directory.resolve(name);
            if (!Files.exists(directory.resolve(name + LIST)) && hasOnlyBytecode(folder) && !isInUse(folder)) {
                remove(name, listing(folder));
            }
        }
    }

    /** Release 0.9.0 left such a folder in place of a version that Python had used. */
    private static boolean hasOnlyBytecode(Path folder) throws IOException {
        return Files.isDirectory(folder, NOFOLLOW_LINKS)
                && tree(folder).stream()
                        .allMatch(path -> Files.isDirectory(path, NOFOLLOW_LINKS) || isBytecode(folder, path));
    }

    private static boolean isBytecode(Path folder, Path path) {
        return Bytecode.isCacheOrFolder(new RelativePath(folder.relativize(path).toString()), path);
    }

    private static boolean isInUse(Path folder) throws IOException {
        try (Descriptor open = Descriptor.openFolderItself(folder)) {
            if (open.isLocked()) {
                return true;
            }
        }
        return Processes.use(folder);
    }

    private void remove(String version, Set<String> listed) throws IOException {
        removeListed(entry(version), RelativePath.TOP, listed);
    }

    /** Follows no link, as {@link #empty}. */
    private void removeListed(Path there, RelativePath path, Set<String> listed) throws IOException {
        if (Files.isDirectory(there, NOFOLLOW_LINKS)) {
            try (Descriptor folder = Descriptor.openFolderItself(there)) {
                for (String name : TargetFolder.names(folder.path())) {
                    removeListed(
                            folder.path().resolve(name),
                            new RelativePath(path.isTop() ? name : path + "/" + name),
                            listed);
                }
            }
        }
        try {
            if (path.isTop() || listed.contains(line(there, path.text())) || Bytecode.isCacheOrFolder(path, there)) {
                delete(there);
            }
        } catch (DirectoryNotEmptyException e) {
            TargetFolder.sync(there); // The user has added or changed a file, which stays.
        }
    }

    /** The names that exist with this suffix, the newest first. */
    private List<String> versions(String suffix) throws IOException {
        return TargetFolder.names(directory).stream()
                .filter(name -> name.endsWith(suffix))
                .map(name -> name.substring(0, name.length() - suffix.length()))
                .filter(VERSION.asMatchPredicate())
                .sorted(Comparator.reverseOrder())
                .toList();
    }

    private Set<String> list(String version) throws IOException {
        Set<String> lines = new HashSet<>(Files.readAllLines(directory.resolve(version + LIST)));
        lines.remove(idOf(directory, version));
        return lines;
    }

    private static Set<String> listing(Path folder) throws IOException {
        Set<String> lines = new HashSet<>();
        for (Path path : tree(folder)) {
            lines.add(line(path, folder.relativize(path).toString()));
        }
        return lines;
    }

    private static String line(Path there, String name) throws IOException {
        return (Files.isRegularFile(there, NOFOLLOW_LINKS) ? Files.size(there) + " " : "- ") + name;
    }

    /** Each folder comes before its entries. */
    private static List<Path> tree(Path folder) throws IOException {
        try (Stream<Path> all = Files.walk(folder)) {
            return all.toList();
        } catch (UncheckedIOException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    @Override
    public void close() {
        unlock();
        record.ifPresent(CopyRecord::close);
        versions.close();
    }
}
