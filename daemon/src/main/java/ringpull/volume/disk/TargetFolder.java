package ringpull.volume.disk;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import ringpull.core.files.FileProblem;
import ringpull.core.files.PartFiles;
import ringpull.host.os.Consistency;
import ringpull.host.os.Descriptor;
import ringpull.host.os.Inode;
import ringpull.volume.list.Bookkeeping;
import ringpull.volume.list.RelativePath;

/** The folder that receives the files. Nothing outside of it is written: no symbolic link in it is followed. Several threads may enter it. */
public final class TargetFolder implements AutoCloseable {
    /** Syncs wait for the disk, which serves many at once. */
    private static final int SYNC_THREADS = 16;

    private static final int OPEN_FOLDERS_MAX = 32;
    private static final int ENTRIES_MAX = 1_000_000;

    private final Path displayPath;
    private final Descriptor root;

    private final long device;

    /** The folders from which abandoned part files have been removed. */
    private final Set<RelativePath> swept = new HashSet<>();

    /** The folders that were entered last, so that a file does not cost a walk from the top. */
    private final SequencedMap<RelativePath, Descriptor> entered = new LinkedHashMap<>(16, 0.75f, true);

    /** The folders to which no link leads. Only reads rely on this. */
    private volatile Set<RelativePath> realFolders = ConcurrentHashMap.newKeySet();

    /** What the next sync covers. */
    private final Set<RelativePath> unsynced = ConcurrentHashMap.newKeySet();

    private boolean areParentsSynced;

    /** Whether the next sync must cover the whole file system. */
    private volatile boolean hasUnsyncedLinks;

    private volatile SyncRule rule;
    private volatile @Nullable FolderLock lock;
    private long limitBytes = Long.MAX_VALUE;
    private String beyondLimit = "";
    private long spentBytes;
    private LongConsumer spending = _ -> {};

    /** Ends when it is closed. */
    public interface Turn extends AutoCloseable {
        @Override
        void close();
    }

    private TargetFolder(Path displayPath, Descriptor root) throws IOException {
        this.displayPath = displayPath;
        this.root = root;
        device = Inode.of(root).device();
        rule = SyncRule.of(root);
    }

    /** Creates the folder if it is missing. */
    public static TargetFolder open(Path folder) throws IOException {
        Files.createDirectories(folder.toAbsolutePath());
        return new TargetFolder(folder, Descriptor.openFolder(folder));
    }

    /** Like {@link #open}, but fails if the path is a symbolic link. */
    public static TargetFolder openItself(Path folder) throws IOException {
        Files.createDirectories(folder.toAbsolutePath());
        return new TargetFolder(folder, Descriptor.openFolderItself(folder));
    }

    /** Opens one of its entries as a target of its own, and creates it if it is missing. It follows no link. */
    public TargetFolder below(String name) throws IOException {
        forgetFolders();
        try {
            return new TargetFolder(displayPath.resolve(name), enter(new RelativePath(name)));
        } finally {
            forgetFolders(); // the caller may rename it
        }
    }

    /** The path as the user entered it. */
    public Path displayPath() {
        return displayPath;
    }

    /** A path that leads to the folder even if it is renamed. */
    public Path path() {
        return root.path();
    }

    /** Empty if the entry is missing, or if a link leads to it. */
    public Optional<Path> find(RelativePath path) {
        return locate(path).filter(there -> Inode.at(there).isPresent());
    }

    /** Like {@link #find}, but only the entry's folder must exist. */
    public Optional<Path> locate(RelativePath path) {
        return isFolder(path.parent()) ? Optional.of(path().resolve(path.toString())) : Optional.empty();
    }

    /** Whether this is a folder to which no link leads. */
    public boolean isFolder(RelativePath path) {
        if (path.isTop() || realFolders.contains(path)) {
            return true;
        }
        boolean isFolder = locate(path)
                .flatMap(Inode::at)
                .filter(found -> found.status().isFolder())
                .isPresent();
        if (isFolder) {
            realFolders.add(path);
        }
        return isFolder;
    }

    /** Call it when folders may have been removed, by this command or by another. */
    public synchronized void forgetFolders() {
        realFolders = ConcurrentHashMap.newKeySet(); // clearing would scan its whole table each time
        entered.values().forEach(Descriptor::close);
        entered.clear();
    }

    public static Optional<Path> find(Path folder, RelativePath path) {
        return path.parent().withParents().stream()
                        .allMatch(
                                above -> Files.isDirectory(folder.resolve(above.toString()), LinkOption.NOFOLLOW_LINKS))
                ? Optional.of(folder.resolve(path.toString()))
                        .filter(there -> Files.exists(there, LinkOption.NOFOLLOW_LINKS))
                : Optional.empty();
    }

    /** Waits for other commands with the same key. A folder that this user cannot write is not locked: it can only be compared. */
    public Turn lock(String key, Runnable onWait) throws IOException, InterruptedException {
        if (!Files.isWritable(path())) {
            return () -> {};
        }
        try {
            FolderLock acquired = FolderLock.acquire(path().resolve(Bookkeeping.lock(key)), FolderLock.TIMEOUT, onWait);
            lock = acquired;
            forgetFolders();
            return () -> {
                lock = null;
                acquired.close();
            };
        } catch (IOException e) {
            throw FileProblem.writing(displayPath.resolve(Bookkeeping.lock(key)), e);
        }
    }

    /** See {@link FolderLock#check}. */
    public void checkLock() throws IOException {
        FolderLock held = lock;
        if (held != null) {
            held.check();
        }
    }

    /** Also removes the locks of killed commands. */
    private boolean hasOtherWriters() {
        FolderLock held = lock;
        try {
            return names(path()).stream()
                            .filter(Bookkeeping::isLock)
                            .map(path()::resolve)
                            .filter(other -> (held == null || !held.isHeldAt(other)) && FolderLock.isActive(other))
                            .count()
                    > 0;
        } catch (IOException e) {
            return false;
        }
    }

    public static List<String> names(Path folder) throws IOException {
        try (Stream<Path> all = Files.list(folder)) {
            return all.limit(ENTRIES_MAX)
                    .map(entry -> String.valueOf(entry.getFileName()))
                    .toList();
        } catch (UncheckedIOException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    /** Treats an existing folder like one that was entered. */
    public void visit(RelativePath folder) throws IOException {
        if (!unsynced.contains(folder)) {
            enter(folder).close();
        }
    }

    /** Has the next {@link #sync} cover an existing file or folder, and the folders above it. */
    public void syncLater(RelativePath path) {
        for (RelativePath next = path; !next.isTop() && unsynced.add(next); ) {
            next = next.parent();
        }
    }

    /** Has the next {@link #sync} cover a new folder that was not entered, and that stays empty. */
    public void syncEmptyFolderLater(RelativePath path) {
        syncLater(rule == SyncRule.EACH_FILE ? path.parent() : path);
    }

    /** Creates a symbolic link in an entered folder. A link cannot be synced by itself. */
    public Path createLink(Path there, Path to) throws IOException {
        Path link = Files.createSymbolicLink(there, to);
        syncLinksLater();
        return link;
    }

    /** Has the next {@link #sync} cover symbolic links. A command that was killed may have left one without a sync. */
    public void syncLinksLater() {
        if (rule == SyncRule.NO_JOURNAL) {
            hasUnsyncedLinks = true;
        }
    }

    /**
     * Syncs filled files. Where that is safe, one sync serves all of them. Each reports its own failure when it is
     * placed, and needs {@link UnnamedFile#syncName} afterwards.
     */
    public void syncTogether(List<UnnamedFile> files) {
        UnnamedFile.syncTogether(files, rule);
    }

    /**
     * Makes the entries of this folder durable, of all that were entered, and of those above it. Which of them changed does not
     * matter: a killed command or another rank may have changed one without a sync. A sync of the whole file system would also wait
     * for the data of running jobs, and stall them.
     */
    public synchronized void sync() throws IOException {
        try {
            if (hasUnsyncedLinks) {
                root.syncFileSystem();
                hasUnsyncedLinks = false;
            }
            List<RelativePath> paths = List.copyOf(unsynced);
            boolean areFoldersSynced = paths.size() > 1 && commitJournal();
            var _ = Parallel.map(paths, SYNC_THREADS, path -> {
                Optional<Path> there = locate(path)
                        .filter(found -> Inode.at(found)
                                .filter(inode -> !inode.status().isLink()
                                        && !(areFoldersSynced && inode.status().isFolder() && sharesFileSystem(inode)))
                                .isPresent());
                if (there.isPresent()) {
                    sync(there.get());
                }
                return path;
            });
            paths.forEach(unsynced::remove);
            root.sync();
            if (!areParentsSynced) {
                syncParents();
                areParentsSynced = true;
            }
        } catch (IOException e) {
            throw new IOException(
                    displayPath + " is not safely on disk (" + e.getMessage()
                            + "): check the disk, and run the command again",
                    e);
        }
    }

    /** Makes all folders durable with one sync, if the file system has a journal that allows that. */
    private boolean commitJournal() {
        if (rule != SyncRule.JOURNAL) {
            return false;
        }
        try (Descriptor change = Descriptor.createUnnamed(path(), 0600)) {
            change.sync();
            return rule.coversOthers(root);
        } catch (IOException e) {
            return false; // the syncs of the folders report a lasting failure
        }
    }

    private void syncParents() throws IOException {
        for (Path above = displayPath.toRealPath().getParent();
                above != null && sharesFileSystem(above);
                above = above.getParent()) {
            if (Files.isReadable(above)) {
                sync(above);
            } else if (Files.isWritable(above)) {
                root.syncFileSystem();
            }
        }
    }

    /** Syncs one file or folder. */
    public static void sync(Path path) throws IOException {
        try (Descriptor open = Descriptor.openItself(path)) {
            open.sync();
        }
    }

    public boolean hasReliableCtime() {
        try {
            return new Consistency.Finder().of(root) == Consistency.COHERENT;
        } catch (IOException e) {
            return false;
        }
    }

    public boolean sharesFileSystem(Path other) {
        return Inode.behind(other).filter(this::sharesFileSystem).isPresent();
    }

    public boolean sharesFileSystem(Inode other) {
        return other.device() == device;
    }

    /**
     * @param message for {@link #spend}
     * @param reserve receives the bytes of each {@link #spend} within the limit, and may refuse them in the same way
     */
    public void limit(long bytes, String message, LongConsumer reserve) {
        spending = reserve;
        limitBytes = bytes;
        beyondLimit = message;
    }

    /**
     * Counts unpacked bytes.
     *
     * @throws IllegalArgumentException if they exceed the limit
     */
    public void spend(long bytes) {
        if (bytes > limitBytes - spentBytes) {
            throw new IllegalArgumentException(beyondLimit);
        }
        spending.accept(bytes);
        spentBytes += bytes;
    }

    public long spentBytes() {
        return spentBytes;
    }

    public void checkSpace(long bytes) throws FreeSpace.Exhausted {
        FreeSpace.check(root, bytes);
    }

    /** Opens a folder in it, which is created if it is missing. The caller closes it. Its {@link Descriptor#path} survives renames. */
    public Descriptor enter(RelativePath path) throws IOException {
        return enter(path, _ -> {});
    }

    /** @param created receives each folder that did not exist */
    public synchronized Descriptor enter(RelativePath path, Consumer<RelativePath> created) throws IOException {
        syncLater(path);
        return openFolder(path, created).duplicate();
    }

    private Descriptor openFolder(RelativePath path, Consumer<RelativePath> created) throws IOException {
        Descriptor folder = path.isTop() ? root : entered.get(path);
        if (folder == null) {
            Path there = openFolder(path.parent(), created).path().resolve(path.name());
            if (create(there, path)) {
                if (Bookkeeping.contains(path.text())) {
                    RecordAccess.shareWithReaders(there);
                }
                swept.add(path);
                created.accept(path);
            }
            folder = Descriptor.openFolderItself(there);
            entered.put(path, folder);
            if (!sharesFileSystem(Inode.of(folder))) {
                rule = SyncRule.UNKNOWN; // another file system is mounted there
            }
            if (entered.size() > OPEN_FOLDERS_MAX) {
                entered.pollFirstEntry().getValue().close();
            }
        }
        sweep(path, folder);
        return folder;
    }

    private boolean create(Path folder, RelativePath path) throws IOException {
        if (Inode.at(folder).filter(found -> found.status().isFolder()).isPresent()) {
            return false;
        }
        try {
            Files.createDirectory(folder);
            return true;
        } catch (FileAlreadyExistsException e) {
            if (!Files.isDirectory(folder, LinkOption.NOFOLLOW_LINKS)) {
                throw new IOException(
                        displayPath.resolve(path.toString())
                                + " is a file or a link, not a folder: remove it, or choose another folder",
                        e);
            }
            return false;
        }
    }

    private void sweep(RelativePath path, Descriptor folder) {
        if (swept.add(path)) {
            if (path.isTop()) {
                var _ = hasOtherWriters();
            }
            PartFiles.removeAbandoned(folder.path(), this::hasOtherWriters);
        }
    }

    @Override
    public void close() {
        forgetFolders();
        root.close();
    }
}
