package ringpull.host.os;

import static ringpull.host.os.Libc.LIBC;

import java.io.IOException;
import java.nio.file.Path;
import java.util.function.IntSupplier;

/**
 * Creates files and preallocates their disk space, which requires libc. Thread-safe. Calls may block, so do not make
 * them on virtual threads.
 */
public final class Disk {
    // Linux constants, the same on x86_64, aarch64 and riscv64.
    private static final int O_TRUNC = 01000;
    private static final int SEEK_HOLE = 4;

    private Disk() {}

    /** Loads the libc binding now, so that the first call is not delayed. */
    public static void prepare() {
        LIBC.strerror(0);
    }

    /** The result of allocating a file. */
    public enum Allocation {
        /** The file has its size and its blocks, so writes cannot fail for lack of space. */
        ALLOCATED,
        /** The file has its size, but this file system allocates blocks only when they are written. */
        SPARSE,
        /** The file system is full, or the owner's disk quota is exceeded. No file was created. */
        FULL
    }

    /**
     * Creates a file of this size with mode 0600. An existing file is truncated first.
     *
     * @throws IOException for every failure except lack of space
     */
    public static Allocation create(Path file, long bytes) throws IOException {
        int descriptor = Descriptor.openat(file, Libc.O_RDWR | Libc.O_CREAT | O_TRUNC, 0600);
        if (descriptor < 0) {
            if (Errno.isNoSpace(Errno.last())) {
                return Allocation.FULL;
            }
            throw Errno.failure("cannot create " + file);
        }
        try {
            return bytes == 0 ? Allocation.ALLOCATED : allocate(descriptor, file, bytes);
        } finally {
            LIBC.close(descriptor);
        }
    }

    private static Allocation allocate(int descriptor, Path file, long bytes) throws IOException {
        // Not posix_fallocate, which writes to every block if the file system does not support fallocate.
        if (retried(() -> LIBC.fallocate(descriptor, 0, 0, bytes)) == 0) {
            return Allocation.ALLOCATED;
        }
        int errno = Errno.last();
        if (Errno.isNoSpace(errno)) {
            unlink(file);
            return Allocation.FULL;
        }
        boolean isUnsupported = errno == Errno.ENOTSUP || errno == Errno.ENOSYS;
        if (isUnsupported && retried(() -> LIBC.ftruncate(descriptor, bytes)) == 0) {
            return Allocation.SPARSE;
        }
        IOException failure = Errno.failure(
                isUnsupported
                        ? "cannot extend to " + bytes + " bytes " + file
                        : "cannot allocate " + bytes + " bytes for " + file);
        unlink(file);
        throw failure;
    }

    private static void unlink(Path file) {
        LIBC.unlinkat(Libc.AT_FDCWD, Descriptor.encoded(file), 0);
    }

    /**
     * Starts to write a file's dirty pages, without waiting for them. If this is done for many files before each is synced, they
     * share one commit of the file system's journal. Errors are left for the sync to report.
     */
    public static void startWriteback(Path file) {
        int descriptor = Descriptor.openat(file, Libc.O_RDONLY, 0);
        if (descriptor >= 0) {
            LIBC.sync_file_range(descriptor, 0, 0, Libc.SYNC_FILE_RANGE_WRITE);
            LIBC.close(descriptor);
        }
    }

    /**
     * Whether a range of a synced file has never been written. Drops the file from the page cache, because cached zeros of such a
     * range would count as data.
     */
    public static boolean hasHole(Path file, long sizeBytes) throws IOException {
        try (Descriptor open = Descriptor.open(file)) {
            open.dropCache();
            return LIBC.lseek(open.number(), 0, SEEK_HOLE) < sizeBytes;
        }
    }

    /** @param total 0 if the file system has no limit */
    public record Inodes(long total, long free) {}

    /** Reads the counters of a file system. On a local one this does not block. */
    public static Inodes inodes(Path path) throws IOException {
        long[] status = new long[16];
        if (retried(() -> LIBC.statfs(Descriptor.encoded(path), status)) != 0) {
            throw Errno.failure("cannot read the free inodes of " + path);
        }
        long free = status[Libc.F_FFREE];
        return free < 0 || free > status[Libc.F_FILES] ? new Inodes(0, 0) : new Inodes(status[Libc.F_FILES], free);
    }

    private static int retried(IntSupplier call) {
        int result;
        do {
            result = call.getAsInt();
        } while (result != 0 && Errno.last() == Errno.EINTR);
        return result;
    }
}
