package ringpull.host.os;

import java.io.IOException;
import java.nio.file.Path;
import jnr.ffi.LibraryLoader;
import jnr.ffi.Runtime;
import jnr.ffi.annotations.Out;

/**
 * Creates files and preallocates their disk space, which requires libc. Thread-safe. Calls may block, so do not make
 * them on virtual threads.
 */
public final class Disk {
    // Linux constants, the same on x86_64, aarch64 and riscv64.
    private static final int CREATE_EMPTY_READ_WRITE_CLOEXEC = 02 | 0100 | 01000 | 02000000;
    private static final int READ_ONLY_CLOEXEC = 02000000;
    private static final int SYNC_FILE_RANGE_WRITE = 2;
    private static final int POSIX_FADV_DONTNEED = 4;
    private static final int SEEK_HOLE = 4;
    private static final int OWNER_ONLY = 0600;
    private static final int EINTR = 4;
    private static final int ENOSPC = 28;
    private static final int ENOSYS = 38;
    private static final int EOPNOTSUPP = 95;
    private static final int EDQUOT = 122;
    private static final int STATFS_WORDS = 16;
    private static final int STATFS_FILES = 5;
    private static final int STATFS_FREE_FILES = 6;

    private Disk() {}

    /** Loads the libc binding now, so that the first call is not delayed. */
    public static void prepare() {
        Libc.INSTANCE.strerror(0);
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
        int descriptor = Libc.INSTANCE.open(file.toString(), CREATE_EMPTY_READ_WRITE_CLOEXEC, OWNER_ONLY);
        if (descriptor < 0) {
            int errno = errno();
            if (isFull(errno)) {
                return Allocation.FULL;
            }
            throw failure("cannot create", file, errno);
        }
        try {
            return bytes == 0 ? Allocation.ALLOCATED : allocate(descriptor, file, bytes);
        } finally {
            Libc.INSTANCE.close(descriptor);
        }
    }

    private static Allocation allocate(int descriptor, Path file, long bytes) throws IOException {
        // Not posix_fallocate, which writes to every block if the file system does not support fallocate.
        if (retried(() -> Libc.INSTANCE.fallocate(descriptor, 0, 0, bytes)) == 0) {
            return Allocation.ALLOCATED;
        }
        int errno = errno();
        if (isFull(errno)) {
            Libc.INSTANCE.unlink(file.toString());
            return Allocation.FULL;
        }
        if (errno != EOPNOTSUPP && errno != ENOSYS) {
            Libc.INSTANCE.unlink(file.toString());
            throw failure("cannot allocate " + bytes + " bytes for", file, errno);
        }
        if (retried(() -> Libc.INSTANCE.ftruncate(descriptor, bytes)) != 0) {
            errno = errno();
            Libc.INSTANCE.unlink(file.toString());
            throw failure("cannot extend to " + bytes + " bytes", file, errno);
        }
        return Allocation.SPARSE;
    }

    /**
     * Starts to write a file's dirty pages, without waiting for them. If this is done for many files before each is synced, they
     * share one commit of the file system's journal. Errors are left for the sync to report.
     */
    public static void startWriteback(Path file) {
        int descriptor = Libc.INSTANCE.open(file.toString(), READ_ONLY_CLOEXEC, 0);
        if (descriptor >= 0) {
            Libc.INSTANCE.sync_file_range(descriptor, 0, 0, SYNC_FILE_RANGE_WRITE);
            Libc.INSTANCE.close(descriptor);
        }
    }

    /**
     * Whether a range of a synced file has never been written. Drops the file from the page cache, because cached zeros of such a
     * range would count as data.
     */
    public static boolean hasHole(Path file, long sizeBytes) throws IOException {
        int descriptor = Libc.INSTANCE.open(file.toString(), READ_ONLY_CLOEXEC, 0);
        if (descriptor < 0) {
            throw failure("cannot open", file, errno());
        }
        try {
            Libc.INSTANCE.posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED);
            return Libc.INSTANCE.lseek(descriptor, 0, SEEK_HOLE) < sizeBytes;
        } finally {
            Libc.INSTANCE.close(descriptor);
        }
    }

    /** @param total 0 if the file system has no limit */
    public record Inodes(long total, long free) {}

    /** Reads the counters of a file system. On a local one this does not block. */
    public static Inodes inodes(Path path) throws IOException {
        long[] status = new long[STATFS_WORDS];
        if (retried(() -> Libc.INSTANCE.statfs(path.toString(), status)) != 0) {
            throw failure("cannot read the free inodes of", path, errno());
        }
        long free = status[STATFS_FREE_FILES];
        return free < 0 || free > status[STATFS_FILES] ? new Inodes(0, 0) : new Inodes(status[STATFS_FILES], free);
    }

    private interface Call {
        int run();
    }

    private static int retried(Call call) {
        int result;
        do {
            result = call.run();
        } while (result != 0 && errno() == EINTR);
        return result;
    }

    private static boolean isFull(int errno) {
        return errno == ENOSPC || errno == EDQUOT;
    }

    private static int errno() {
        return Runtime.getRuntime(Libc.INSTANCE).getLastError();
    }

    private static IOException failure(String what, Path file, int errno) {
        return new IOException(what + " " + file + ": " + Libc.INSTANCE.strerror(errno));
    }

    /** The libc functions that jnr-ffi binds. Loaded on first use, because that would delay startup by about 100 ms. */
    public interface Libc {
        Libc INSTANCE = LibraryLoader.create(Libc.class).load("c");

        int open(String path, int flags, int mode);

        int fallocate(int descriptor, int mode, long offset, long length);

        int ftruncate(int descriptor, long length);

        int sync_file_range(int descriptor, long offset, long length, int flags);

        int posix_fadvise(int descriptor, long offset, long length, int advice);

        long lseek(int descriptor, long offset, int whence);

        int close(int descriptor);

        int unlink(String path);

        int statfs(String path, @Out long[] status);

        String strerror(int errno);
    }
}
