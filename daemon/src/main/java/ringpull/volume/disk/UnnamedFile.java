package ringpull.volume.disk;

import com.google.common.base.Suppliers;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import ringpull.core.files.PartFiles;
import ringpull.host.os.Descriptor;
import ringpull.host.os.FileStatus;
import ringpull.volume.list.LentFile;

/**
 * A file that gets its name when it is complete. Until then it has none, so nothing remains if the process is killed. On file systems
 * without unnamed files it is a {@linkplain PartFiles part file}.
 */
public final class UnnamedFile implements AutoCloseable {
    /** The size of content that is only known at its end. */
    public static final long UNKNOWN_SIZE = -1;

    private static final int STEP_BYTES = 1 << 20;

    /** Other programs write to the disk too, so the free space is checked again after this many bytes. */
    private static final long CHECK_BYTES = 4L << 20;

    private final Descriptor folder;
    private final @Nullable Descriptor unnamed;
    private final Path path;
    private final Supplier<Thread> onExit =
            Suppliers.memoize(() -> Thread.ofPlatform().unstarted(this::removePart));
    private @Nullable FileLock partLock;

    /** An unnamed file opens it only when it is needed. */
    private @Nullable FileChannel channel;

    private boolean isSynced;

    /** The kernel reports a failed write only once. */
    private @Nullable IOException syncFailure;

    /** Whether the caller runs {@link #syncName}. */
    private boolean isInGroup;

    private boolean needsSyncAfterLink = true;

    private UnnamedFile(Descriptor folder, @Nullable Descriptor unnamed, Path path, @Nullable FileChannel channel) {
        this.folder = folder;
        this.unnamed = unnamed;
        this.path = path;
        this.channel = channel;
    }

    /** @param mode the permissions, before the umask */
    public static UnnamedFile in(Descriptor folder, int mode) throws IOException {
        try {
            Descriptor unnamed = Descriptor.createUnnamed(folder.path(), mode);
            return new UnnamedFile(folder, unnamed, unnamed.path(), null);
        } catch (IOException e) {
            return partIn(folder, mode); // fails again if the cause is not the file system's type
        }
    }

    /** A path that leads to it until it is placed or closed. */
    public Path path() {
        return path;
    }

    private FileChannel opened() throws IOException {
        if (channel == null) {
            channel = Objects.requireNonNull(unnamed).channel();
        }
        return channel;
    }

    static UnnamedFile partIn(Descriptor folder, int mode) throws IOException {
        Path part = folder.path().resolve(PartFiles.newName());
        FileChannel channel = FileChannel.open(
                part,
                Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE),
                PosixFilePermissions.asFileAttribute(permissions(mode)));
        UnnamedFile file = new UnnamedFile(folder, null, part, channel);
        Runtime.getRuntime().addShutdownHook(file.onExit.get());
        return file;
    }

    private static Set<PosixFilePermission> permissions(int mode) {
        Set<PosixFilePermission> permissions = EnumSet.noneOf(PosixFilePermission.class);
        int bit = 0400;
        for (PosixFilePermission permission : PosixFilePermission.values()) { // from the owner's r to the others' x
            if ((mode & bit) != 0) {
                permissions.add(permission);
            }
            bit >>= 1;
        }
        return permissions;
    }

    /** Makes it share the blocks of another file; false if the file system cannot, or this user may not read that file. */
    public boolean share(Path source) {
        try (Descriptor from = Descriptor.open(source)) {
            return share(from);
        } catch (IOException e) {
            return false;
        }
    }

    public boolean share(Descriptor source) {
        if (unnamed == null) {
            return false;
        }
        try {
            unnamed.share(source, 0);
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    /** Whether {@link #copy} works. Some of the file systems without unnamed files take writes only in order. */
    public boolean takesKernelCopy() {
        return unnamed != null;
    }

    /**
     * Has the kernel fill it from a file of the store, and verifies each part of the copy while that is in the page cache. Returns false if a part is
     * wrong, and after an I/O error, which {@link #write} then avoids or reports.
     */
    public boolean copy(LentFile source, LongConsumer progress) throws IOException, InterruptedException {
        Descriptor file = Objects.requireNonNull(unnamed);
        long sizeBytes = source.blob().sizeBytes();
        boolean isAllocated = FreeSpace.allocate(folder, file, sizeBytes);
        return new LadderPass(
                        source, opened(), part -> file.copy(source.file(), part.offset(), part.length()), bytes -> {
                            if (!isAllocated) {
                                FreeSpace.check(folder, sizeBytes - bytes);
                            }
                            progress.accept(bytes);
                        })
                .run();
    }

    /** Verifies it after {@link #share}. */
    public boolean matches(LentFile source, LongConsumer progress) throws IOException, InterruptedException {
        return new LadderPass(source, opened(), _ -> {}, progress::accept).run();
    }

    /**
     * Sets its mtime to the original's, or else back by the smallest step, so that even a write in the same tick of the clock changes it.
     * Returns its status, or nothing if the file system refuses.
     */
    public Optional<FileStatus> backdate(Optional<Instant> original) {
        try {
            Instant modified = original.isPresent()
                    ? original.get()
                    : Files.getLastModifiedTime(path).toInstant().minusNanos(1);
            if (unnamed == null) {
                Files.setLastModifiedTime(path, FileTime.from(modified));
                try (Descriptor open = Descriptor.openItself(path)) {
                    return Optional.of(FileStatus.of(open));
                }
            }
            unnamed.setModified(modified);
            return Optional.of(FileStatus.of(unnamed));
        } catch (IOException e) {
            return Optional.empty();
        } finally {
            relockPart();
        }
    }

    /** Closing any descriptor of a file releases the process's lock on it. */
    private void relockPart() {
        try {
            if (partLock != null) {
                partLock.release();
                lockPart();
            }
        } catch (IOException e) {
            // The folder's lock protects the file too.
        }
    }

    /** Opens it for reading from its start. */
    public InputStream read() throws IOException {
        return Files.newInputStream(path);
    }

    /**
     * Replaces its content with all bytes of a stream.
     *
     * @param sizeBytes of the stream, or {@link #UNKNOWN_SIZE}
     * @param progress receives the number of bytes written so far
     * @throws FreeSpace.Exhausted as soon as the rest cannot fit
     */
    public void write(InputStream content, long sizeBytes, LongConsumer progress) throws IOException {
        lockPart();
        FileChannel out = opened().truncate(0);
        byte[] step = new byte[sizeBytes == UNKNOWN_SIZE ? STEP_BYTES : Math.clamp(sizeBytes, 1, STEP_BYTES)];
        long written = 0;
        while (true) {
            if (written % CHECK_BYTES == 0) {
                FreeSpace.check(folder, sizeBytes == UNKNOWN_SIZE ? CHECK_BYTES : sizeBytes - written);
            }
            ByteBuffer bytes = ByteBuffer.wrap(step, 0, content.readNBytes(step, 0, step.length));
            if (!bytes.hasRemaining()) {
                break;
            }
            while (bytes.hasRemaining()) {
                written += out.write(bytes);
            }
            progress.accept(written);
        }
        if (sizeBytes != UNKNOWN_SIZE && written != sizeBytes) {
            throw new IOException("received " + written + " bytes instead of " + sizeBytes);
        }
    }

    /** Fills it while it is empty. This costs the fewest calls, which counts in a tree of many files. */
    public void write(ByteBuffer content) throws IOException {
        FreeSpace.check(folder, content.remaining());
        if (unnamed != null) {
            unnamed.writeFully(content, 0);
            return;
        }
        FileChannel out = channel();
        while (content.hasRemaining()) {
            out.write(content);
        }
    }

    /** For a caller that writes at positions of its own. */
    public FileChannel channel() throws IOException {
        lockPart();
        return opened();
    }

    /** Fails unless this many more bytes fit on the disk. */
    public void checkSpace(long bytes) throws IOException {
        FreeSpace.check(folder, bytes);
    }

    private void lockPart() {
        try {
            if (unnamed == null) {
                partLock = opened().tryLock();
            }
        } catch (IOException e) {
            // The file system has no locks.
        }
    }

    /** Returns its status after it has got a name. */
    public FileStatus status(String name) throws IOException {
        if (unnamed != null) {
            return FileStatus.of(unnamed);
        }
        try (Descriptor open = Descriptor.openItself(folder.path().resolve(name))) {
            return FileStatus.of(open);
        }
    }

    /** See {@link Descriptor#startSync}. */
    public void startSync() {
        if (unnamed != null) {
            unnamed.startSync();
        }
    }

    /** See {@link TargetFolder#syncTogether}. */
    static void syncTogether(List<UnnamedFile> files, SyncRule rule) {
        for (UnnamedFile file : files) {
            file.isInGroup = true;
            file.needsSyncAfterLink = rule.needsSyncAfterLink();
        }
        if (files.size() > 1 && (rule == SyncRule.JOURNAL || rule == SyncRule.NO_JOURNAL)) {
            List<UnnamedFile> written =
                    files.stream().filter(UnnamedFile::awaitWrites).toList();
            if (!written.isEmpty() && written.getLast().trySync() && rule.coversOthers(written.getLast().folder)) {
                written.forEach(file -> file.isSynced = true);
            }
        }
        files.forEach(UnnamedFile::trySync);
    }

    private boolean awaitWrites() {
        try {
            if (unnamed != null) {
                unnamed.awaitWrites();
            }
            return unnamed != null;
        } catch (IOException e) {
            syncFailure = e;
            return false;
        }
    }

    private boolean trySync() {
        try {
            if (!isSynced && syncFailure == null) {
                sync();
                isSynced = true;
            }
        } catch (IOException e) {
            syncFailure = e;
        }
        return isSynced;
    }

    private void sync() throws IOException {
        if (unnamed == null) {
            opened().force(true);
        } else {
            unnamed.sync();
        }
    }

    /** Completes {@link #place} for a file of a group. See {@link SyncRule#needsSyncAfterLink}. */
    public void syncName() throws IOException {
        if (unnamed != null && needsSyncAfterLink) {
            unnamed.sync();
            needsSyncAfterLink = false;
        }
    }

    /** Like {@link #place}, but replaces a file of that name in one step. A program that has the old file open keeps it. */
    public void replace(String name) throws IOException {
        String part = PartFiles.newName();
        place(part);
        syncName(); // or a power cut could lose both files
        Files.move(folder.path().resolve(part), folder.path().resolve(name), StandardCopyOption.ATOMIC_MOVE);
    }

    /**
     * Syncs it, which reports delayed write errors, and gives it its name.
     *
     * @throws FileAlreadyExistsException if the name exists by now, with other content
     */
    public void place(String name) throws IOException {
        if (!trySync()) {
            throw Objects.requireNonNull(syncFailure);
        }
        Path there = folder.path().resolve(name);
        try {
            if (unnamed == null) {
                opened().close(); // some file systems report errors only now, or cannot rename an open file
                Files.move(path, there);
            } else {
                unnamed.link(there);
            }
        } catch (FileAlreadyExistsException e) {
            // Another command may have written the same file meanwhile.
            if (!Files.isRegularFile(there, LinkOption.NOFOLLOW_LINKS) || Files.mismatch(path, there) >= 0) {
                throw e;
            }
            TargetFolder.sync(there);
        }
        if (!isInGroup) {
            syncName();
        }
    }

    private void removePart() {
        try {
            Files.deleteIfExists(path);
        } catch (IOException e) {
            // The next pull into this folder removes it.
        }
    }

    @Override
    public void close() throws IOException {
        try {
            if (channel != null) {
                channel.close();
            }
        } finally {
            if (unnamed == null) {
                removePart();
                forgetExit();
            } else {
                unnamed.close();
            }
        }
    }

    private void forgetExit() {
        try {
            Runtime.getRuntime().removeShutdownHook(onExit.get());
        } catch (IllegalStateException e) {
            // The process is exiting.
        }
    }
}
