package ringpull.store;

import com.google.common.collect.Iterators;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.Digest;
import ringpull.core.blob.PrivateNames;
import ringpull.core.files.WholeFile;
import ringpull.core.limits.Tasks;
import ringpull.host.os.Descriptor;
import ringpull.host.os.Disk;

/**
 * The paths of the store: {@code blobs/sha256/<hex>} for complete blobs, {@code partial/<hex>} during a download. Linked blobs
 * are symbolic links: to {@code containerd-blobs/<hex>}, which leads to containerd's folder while that is open, or to
 * {@code library/<hex>}, a reflink of a library file.
 *
 * <p>Private blobs are in {@code private/blobs} and {@code private/partial}, as {@code <hex>.<scope>}.
 */
final class StoreLayout {
    private static final Logger log = LoggerFactory.getLogger(StoreLayout.class);

    /** The daemon enforces access control, so no other account may read the files. */
    private static final FileAttribute<?> OWNER_ONLY =
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------"));

    private static final String CONTAINERD_LINK = "containerd-blobs";

    /** Reported as the size of a file that is a symbolic link. */
    static final long LINK_BYTES = -1;

    private static final int FILES_PER_BATCH = 64;

    /** After a reboot, these threads mostly wait for the disk. */
    private static final int READERS = 8;

    private static final String PROBE = "probe";
    private static final int PROBE_BYTES = 4096;

    final StateDisk disk;
    final StoreFault fault;

    private final Path state;
    private final List<Path> folders;
    private final Path blobs;
    private final Path partials;
    private final Path containerdFolder;
    private final Path library;
    private final Path privateBlobs;
    private final Path privatePartials;
    private final Path staging;
    private final PrivateNames names;

    /** Creates the directories where they are missing. */
    StoreLayout(Path state, PrivateNames names) throws IOException {
        this.state = state;
        this.names = names;
        blobs = state.resolve("blobs").resolve("sha256");
        partials = state.resolve("partial");
        containerdFolder = state.resolve(CONTAINERD_LINK);
        library = state.resolve("library");
        privateBlobs = state.resolve("private/blobs");
        privatePartials = state.resolve("private/partial");
        staging = state.resolve("private/staging");
        folders = List.of(blobs, partials, library, privateBlobs, privatePartials, staging, names(), pins());
        closeContainerdFolder(); // an earlier process that crashed had that folder open
        createFolders();
        disk = new StateDisk(state);
        fault = new StoreFault(state);
    }

    void createFolders() throws IOException {
        for (Path folder : folders) {
            Files.createDirectories(folder, OWNER_ONLY);
        }
        WholeFile.sync(blobs.resolveSibling("."));
        WholeFile.sync(privateBlobs.resolveSibling("."));
        WholeFile.sync(state);
    }

    Optional<Path> missingFolder() {
        return folders.stream().filter(Files::notExists).findFirst();
    }

    /** Takes a small file through every step of a blob's life. A start removes what a crash leaves of it. */
    void probe() throws IOException {
        Path partial = partials.resolve(PROBE);
        Path blob = blobs.resolve(PROBE);
        var _ = Disk.inodes(state);
        try {
            if (Disk.create(partial, PROBE_BYTES) != Disk.Allocation.FULL) {
                WholeFile.sync(Files.write(partial, new byte[PROBE_BYTES], StandardOpenOption.WRITE));
                Files.move(partial, blob, StandardCopyOption.ATOMIC_MOVE);
                syncBlobFolders();
                var _ = Files.readAllBytes(blob);
            }
        } finally {
            Files.deleteIfExists(partial);
            Files.deleteIfExists(blob);
        }
    }

    Path state() {
        return state;
    }

    /** The folder of {@link Names}. */
    Path names() {
        return state.resolve("names");
    }

    /** The folder of {@link Pins}. */
    Path pins() {
        return state.resolve("pins");
    }

    /** The folder of complete public blobs. */
    Path blobs() {
        return blobs;
    }

    Path blob(Digest digest) {
        return (digest.isPrivate() ? privateBlobs : blobs).resolve(digest.fileName());
    }

    Path partial(Digest digest) {
        return (digest.isPrivate() ? privatePartials : partials).resolve(digest.fileName());
    }

    /** The folder in which {@link PrivateMigration} converts files. */
    Path staging() {
        return staging;
    }

    /** Makes containerd's files accessible through this descriptor, as long as it is open. */
    void openContainerdFolder(Descriptor folder) throws IOException {
        Path next = containerdFolder.resolveSibling(CONTAINERD_LINK + ".next");
        Files.deleteIfExists(next);
        Files.move(
                Files.createSymbolicLink(next, folder.pathForAll()), containerdFolder, StandardCopyOption.ATOMIC_MOVE);
    }

    /** Removes the link that {@link #openContainerdFolder} created, which makes containerd's files inaccessible. */
    void closeContainerdFolder() throws IOException {
        Files.deleteIfExists(containerdFolder);
    }

    /** A file that shares its blocks with one of a library. */
    Path library(Digest digest) {
        return library.resolve(digest.hex());
    }

    /** A file of {@link #library} before its digest is known. */
    Path newInLibrary() {
        return library.resolve("new");
    }

    /** The digests of the files in {@link #library}. */
    Set<Digest> inLibrary() throws IOException {
        Files.deleteIfExists(newInLibrary());
        Set<Digest> digests = new HashSet<>();
        visit(library, StoreLayout::publicName, (digest, _) -> digests.add(digest));
        return digests;
    }

    /** The folder of {@link #containerdFile(Digest)}. */
    Path containerdFolder() {
        return containerdFolder;
    }

    /** containerd's file of a blob. */
    Path containerdFile(Digest digest) {
        return containerdFolder.resolve(digest.hex());
    }

    /** Links the blob to this file. Open readers of the old file continue. The blob must have no partial file. */
    void publishLink(Digest digest, Path file) throws IOException {
        Files.createSymbolicLink(partial(digest), blobs.relativize(file));
        publish(digest);
    }

    /** Makes a partial file another blob's. */
    void rename(Digest from, Digest to) throws IOException {
        Files.move(partial(from), partial(to), StandardCopyOption.ATOMIC_MOVE);
    }

    /** Gives a partial file its final name. */
    void publish(Digest digest) throws IOException {
        Files.move(partial(digest), blob(digest), StandardCopyOption.ATOMIC_MOVE);
    }

    /** Moves the files of complete blobs back to the partial directory. Open readers are not affected. */
    void unpublish(Collection<Digest> digests) throws IOException {
        for (Digest digest : digests) {
            Files.move(blob(digest), partial(digest), StandardCopyOption.ATOMIC_MOVE);
        }
        syncPartialFolders();
        syncBlobFolders();
    }

    void syncPartialFolders() throws IOException {
        WholeFile.sync(partials);
        WholeFile.sync(privatePartials);
    }

    void syncBlobFolders() throws IOException {
        WholeFile.sync(blobs);
        WholeFile.sync(privateBlobs);
    }

    /** Receives a regular file or a symbolic link. */
    interface Visitor {
        void visit(Digest digest, BasicFileAttributes file) throws IOException;
    }

    /** Visits the files of complete blobs. Files that are not named by a digest are removed. */
    void visitBlobFiles(Visitor visitor) throws IOException {
        visit(blobs, StoreLayout::publicName, visitor);
        visit(privateBlobs, names::ofFile, visitor);
    }

    /** The sizes of the partial files, or {@link #LINK_BYTES}. Files that are not named by a digest are removed. */
    Map<Digest, Long> partialFiles() throws IOException {
        Map<Digest, Long> sizes = new HashMap<>();
        Visitor visitor = (digest, file) -> sizes.put(digest, sizeOf(file));
        visit(partials, StoreLayout::publicName, visitor);
        visit(privatePartials, names::ofFile, visitor);
        return sizes;
    }

    static long sizeOf(BasicFileAttributes file) {
        return file.isSymbolicLink() ? LINK_BYTES : file.size();
    }

    private static Optional<Digest> publicName(String fileName) {
        return Digest.tryParse("sha256:" + fileName);
    }

    private record Entry(Path path, Optional<Digest> digest, BasicFileAttributes attributes) {
        static List<Entry> readAll(List<Path> paths, Function<String, Optional<Digest>> name) throws IOException {
            List<Entry> entries = new ArrayList<>(paths.size());
            for (Path path : paths) {
                String text = path.toString();
                entries.add(new Entry(
                        path,
                        name.apply(text.substring(text.lastIndexOf('/') + 1)),
                        Files.readAttributes(path, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS)));
            }
            return entries;
        }
    }

    /** Other threads read the attributes ahead, because that takes most of a large store's start. The visitor runs on this one. */
    private static void visit(Path directory, Function<String, Optional<Digest>> name, Visitor visitor)
            throws IOException {
        try (DirectoryStream<Path> paths = Files.newDirectoryStream(directory);
                ExecutorService readers = Executors.newFixedThreadPool(
                        READERS,
                        Thread.ofPlatform().daemon().name("store-scan-", 0).factory())) {
            Iterator<List<Path>> batches = Iterators.partition(paths.iterator(), FILES_PER_BATCH);
            Deque<Future<List<Entry>>> ahead = new ArrayDeque<>();
            while (batches.hasNext() || !ahead.isEmpty()) {
                while (batches.hasNext() && ahead.size() < READERS) {
                    List<Path> batch = batches.next();
                    ahead.add(readers.submit(() -> Entry.readAll(batch, name)));
                }
                for (Entry entry : Tasks.result(ahead.remove(), Tasks::asIOException)) {
                    visit(entry, visitor);
                }
            }
        } catch (DirectoryIteratorException e) {
            throw Objects.requireNonNull(e.getCause());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while listing " + directory);
        }
    }

    private static void visit(Entry entry, Visitor visitor) throws IOException {
        if (entry.digest.isPresent() && (entry.attributes.isRegularFile() || entry.attributes.isSymbolicLink())) {
            visitor.visit(entry.digest.get(), entry.attributes);
        } else if (entry.attributes.isDirectory()) {
            log.warn("ignoring {}: it is not a blob", entry.path);
        } else {
            log.warn("removing {}: it is not a blob", entry.path);
            Files.deleteIfExists(entry.path);
        }
    }
}
