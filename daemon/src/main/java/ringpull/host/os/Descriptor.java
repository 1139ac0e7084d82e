package ringpull.host.os;

import static ringpull.host.os.Libc.AT_FDCWD;
import static ringpull.host.os.Libc.LIBC;
import static ringpull.host.os.Libc.O_RDONLY;
import static ringpull.host.os.Libc.O_RDWR;

import com.google.common.math.LongMath;
import java.io.EOFException;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.Charset;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.stream.Stream;
import jnr.ffi.Memory;
import jnr.ffi.Pointer;
import jnr.ffi.Runtime;

/**
 * A file descriptor that the JDK cannot open itself: an in-memory file, a device with direct I/O, or a descriptor
 * received over a {@link UnixSocket}. Thread-safe, but must be closed only after the last read. Calls may block, so do
 * not make them on virtual threads.
 */
public final class Descriptor implements AutoCloseable {
    // Linux constants. The first three differ on ARM.
    private static final String PROCESSOR = System.getProperty("os.arch");
    private static final int O_DIRECT = direct(PROCESSOR);
    private static final int O_DIRECTORY = PROCESSOR.equals("aarch64") ? 040000 : 0200000;
    private static final int O_NOFOLLOW = PROCESSOR.equals("aarch64") ? 0100000 : 0400000;
    private static final int O_ACCMODE = 03;
    private static final int O_NONBLOCK = 04000;
    private static final int O_PATH = 010000000;
    private static final int O_TMPFILE = 020000000 | O_DIRECTORY;
    private static final int AT_SYMLINK_FOLLOW = 0x400;
    private static final int F_GETFL = 3;
    private static final int F_SETFL = 4;
    private static final int F_DUPFD_CLOEXEC = 1030;
    private static final int F_ADD_SEALS = 1033;
    private static final int F_GET_SEALS = 1034;
    private static final int SEALS = 1 | 2 | 4 | 8; // F_SEAL_SEAL, F_SEAL_SHRINK, F_SEAL_GROW, F_SEAL_WRITE
    private static final int MFD_CLOEXEC = 1;
    private static final int MFD_ALLOW_SEALING = 2;
    private static final int POSIX_FADV_DONTNEED = 4;
    private static final int SEEK_SET = 0;
    private static final int UTIME_OMIT = (1 << 30) - 2;
    private static final long FICLONERANGE = 0x4020940DL;

    /** A multiple of the page size on all processors, and so of the alignment that direct reads need. */
    private static final int ALIGNMENT_BYTES = 64 << 10;

    /** The JDK's encoding of paths, which depends on the locale. */
    private static final Charset PATH_CHARSET = Charset.forName(System.getProperty("sun.jnu.encoding", "UTF-8"));

    private final int number;
    private boolean closed;
    private boolean mayReadDirectly = true;

    Descriptor(int number) {
        this.number = number;
    }

    /** Opens a device for direct reads. Buffers, offsets and lengths must be multiples of its block size. */
    public static Descriptor openDirect(Path device) throws IOException {
        return opened(openat(device, O_RDONLY | O_DIRECT, 0), "cannot open " + device);
    }

    /** Returns O_DIRECT. Its value on ARM is that of O_DIRECTORY on other processors. */
    static int direct(String processor) {
        return processor.equals("aarch64") ? 0200000 : 040000;
    }

    /** Opens a file for reading. */
    public static Descriptor open(Path file) throws IOException {
        return opened(openat(file, O_RDONLY, 0), "cannot open " + file);
    }

    /** Opens a folder. Fails for other file types, because opening a device or a pipe can have side effects. */
    public static Descriptor openFolder(Path folder) throws IOException {
        return opened(openat(folder, O_RDONLY | O_DIRECTORY, 0), "cannot open the folder " + folder);
    }

    /** Opens a folder. Fails if the path is a symbolic link. */
    public static Descriptor openFolderItself(Path folder) throws IOException {
        return opened(openat(folder, O_RDONLY | O_DIRECTORY | O_NOFOLLOW, 0), "cannot open the folder " + folder);
    }

    /** Opens a file for reading. Fails if the path is a symbolic link, and does not wait if it is a pipe. */
    public static Descriptor openItself(Path file) throws IOException {
        return opened(openat(file, O_RDONLY | O_NOFOLLOW | O_NONBLOCK, 0), "cannot open " + file);
    }

    /** Opens a file for reading and writing. Fails if the path is a symbolic link. */
    public static Descriptor openWritable(Path file) throws IOException {
        return opened(openat(file, O_RDWR | O_NOFOLLOW, 0), "cannot open " + file);
    }

    /** Creates a file with mode 0600. Fails if it exists. */
    public static Descriptor create(Path file) throws IOException {
        return opened(openat(file, O_RDWR | Libc.O_CREAT | Libc.O_EXCL, 0600), "cannot create " + file);
    }

    /**
     * Creates a file without a name in a folder (O_TMPFILE). It disappears when it is closed, unless {@link #link} has named it.
     *
     * @throws IOException also if the file system does not support this, as NFS
     */
    public static Descriptor createUnnamed(Path folder, int mode) throws IOException {
        return opened(openat(folder, O_RDWR | O_TMPFILE, mode), "cannot create a file in " + folder);
    }

    /** Gives this file a name. Never replaces another file. */
    public void link(Path name) throws IOException {
        if (LIBC.linkat(AT_FDCWD, encoded(path()), AT_FDCWD, encoded(name), AT_SYMLINK_FOLLOW) != 0) {
            throw Errno.last() == Errno.EEXIST
                    ? new FileAlreadyExistsException(name.toString())
                    : Errno.failure("cannot create " + name.getFileName());
        }
    }

    /** Creates an empty, anonymous file in memory. */
    public static Descriptor inMemory(String name) throws IOException {
        return opened(LIBC.memfd_create(name, MFD_CLOEXEC | MFD_ALLOW_SEALING), "cannot create a file in memory");
    }

    static byte[] encoded(Path path) {
        return (path + "\0").getBytes(PATH_CHARSET);
    }

    /** Adds O_CLOEXEC. Returns the descriptor's number, or -1. */
    static int openat(Path path, int flags, int mode) {
        return LIBC.openat(AT_FDCWD, encoded(path), flags | Libc.O_CLOEXEC, mode);
    }

    private static Descriptor opened(int number, String what) throws IOException {
        if (number < 0) {
            throw Errno.failure(what);
        }
        return new Descriptor(number);
    }

    int number() {
        return number;
    }

    /** Returns the path by which this process, or the kernel on its behalf, can reopen the file. */
    public Path path() {
        return Path.of("/proc/self/fd", Integer.toString(number));
    }

    /** Returns a path that also works in other processes, if they may access this process's descriptors. */
    public Path pathForAll() throws IOException {
        Path proc = Path.of("/proc");
        Path process = Files.readSymbolicLink(proc.resolve("self"));
        return proc.resolve(process).resolve("fd").resolve(Integer.toString(number));
    }

    /** Reopens the file as a channel, which must be closed separately. */
    public FileChannel channel() throws IOException {
        return FileChannel.open(path(), StandardOpenOption.READ, StandardOpenOption.WRITE);
    }

    public Descriptor duplicate() throws IOException {
        return opened(LIBC.fcntl(number, F_DUPFD_CLOEXEC, 0), "cannot duplicate a file descriptor");
    }

    /** Makes an in-memory file immutable, even for root. */
    public void seal() throws IOException {
        if (LIBC.fcntl(number, F_ADD_SEALS, SEALS) != 0) {
            throw Errno.failure("cannot seal a file in memory");
        }
    }

    /** Returns whether this is a sealed in-memory file. */
    public boolean isSealed() {
        int seals = LIBC.fcntl(number, F_GET_SEALS, 0);
        return seals >= 0 && (seals & SEALS) == SEALS;
    }

    /** Returns whether this is a regular file that was opened for writing. */
    public boolean isWritableFile() {
        int flags = LIBC.fcntl(number, F_GETFL, 0);
        return flags >= 0 && (flags & O_ACCMODE) == O_RDWR && (flags & O_PATH) == 0 && isFile();
    }

    /** Returns whether this was opened for reading, and not for writing. O_PATH has the same access mode, but cannot read. */
    public boolean isReadOnly() {
        int flags = LIBC.fcntl(number, F_GETFL, 0);
        return flags >= 0 && (flags & (O_ACCMODE | O_PATH)) == O_RDONLY;
    }

    /** Returns whether this is a regular file. */
    public boolean isFile() {
        return Files.isRegularFile(path());
    }

    public long sizeBytes() throws IOException {
        return Files.size(path());
    }

    /** @param freeBytes for ordinary users */
    public record Space(long totalBytes, long freeBytes) {}

    /** Returns the size of its file system, which is zero if that reports none. */
    public Space space() {
        long[] status = new long[16];
        var _ = LIBC.fstatfs(number, status);
        long blockBytes = status[Libc.F_FRSIZE];
        return new Space(
                LongMath.saturatedMultiply(status[Libc.F_BLOCKS], blockBytes),
                LongMath.saturatedMultiply(status[Libc.F_BAVAIL], blockBytes));
    }

    /** Returns the number by which statfs(2) identifies the type of its file system. */
    public int fileSystemType() throws IOException {
        long[] status = new long[16];
        if (LIBC.fstatfs(number, status) != 0) {
            throw Errno.failure("cannot read the type of its file system");
        }
        return (int) status[0];
    }

    /** Sets the mtime of a file that this user owns. */
    public void setModified(Instant time) throws IOException {
        if (LIBC.futimens(number, new long[] {0, UTIME_OMIT, time.getEpochSecond(), time.getNano()}) != 0) {
            throw Errno.failure("cannot set the time");
        }
    }

    /** Syncs this file or folder. Succeeds on file systems that have no such operation, as some have none for folders. */
    public void sync() throws IOException {
        while (LIBC.fsync(number) != 0) {
            int errno = Errno.last();
            if (errno == Errno.EINVAL || errno == Errno.ENOSYS || errno == Errno.ENOTSUP) {
                return;
            }
            if (errno != Errno.EINTR) {
                throw Errno.failure("cannot sync");
            }
        }
    }

    /** Starts to write the file to the disk, so that a later {@link #sync} waits less. That sync reports the errors. */
    public void startSync() {
        LIBC.sync_file_range(number, 0, 0, Libc.SYNC_FILE_RANGE_WRITE);
    }

    /** Waits until the disk has received the file's data. Neither its metadata nor the disk's cache are flushed. */
    public void awaitWrites() throws IOException {
        if (LIBC.sync_file_range(number, 0, 0, Libc.SYNC_FILE_RANGE_WRITE_AND_WAIT) != 0) {
            throw Errno.failure("cannot write to the disk");
        }
    }

    /** Writes all remaining bytes of a buffer at an offset. */
    public void writeFully(ByteBuffer bytes, long offset) throws IOException {
        for (long at = offset; bytes.hasRemaining(); ) {
            long written = LIBC.pwrite(number, bytes, bytes.remaining(), at);
            if (written < 0 && Errno.last() != Errno.EINTR) {
                throw Errno.failure("cannot write");
            }
            bytes.position(bytes.position() + (int) Math.max(0, written));
            at += Math.max(0, written);
        }
    }

    /** Returns whether its file system has extended attributes for users. */
    public boolean supportsAttributes() {
        return LIBC.fgetxattr(number, "user.ringpull", new byte[1], 0) >= 0 || Errno.last() != Errno.ENOTSUP;
    }

    /** Returns whether another descriptor has a lock from flock(2) on it. If not, this one may have a lock until it is closed. */
    public boolean isLocked() {
        return !Mounts.tryLock(this) && Errno.last() == Errno.EAGAIN;
    }

    /** Syncs the whole file system that contains this file. Linux 5.8 and later report write errors since the file was opened. */
    public void syncFileSystem() throws IOException {
        if (LIBC.syncfs(number) != 0) {
            throw Errno.failure("cannot sync the file system");
        }
    }

    /**
     * Clones another file into this one at an offset (a reflink). The blocks are shared until either file is written.
     *
     * @param offset a multiple of the file system's block size
     * @throws IOException if the file system has no reflinks, or the files are on different file systems
     */
    public void share(Descriptor source, long offset) throws IOException {
        Pointer range = Memory.allocateDirect(Runtime.getRuntime(LIBC), 32); // struct file_clone_range
        range.putLong(0, source.number);
        range.putLong(8, 0);
        range.putLong(16, 0); // length 0: up to the end of the source
        range.putLong(24, offset);
        if (LIBC.ioctl(number, FICLONERANGE, range) != 0) {
            throw Errno.failure("this file system does not share blocks between files (no reflinks)");
        }
    }

    /**
     * Reads at an offset into a direct buffer. May read fewer bytes than the buffer has space for.
     *
     * @return the number of bytes read; 0 at the end of the file, or if the device was removed
     */
    public int read(ByteBuffer direct, long offset) throws IOException {
        while (true) {
            long read = LIBC.pread(number, direct, direct.remaining(), offset);
            if (read >= 0) {
                direct.position(direct.position() + (int) read);
                return (int) read;
            }
            if (Errno.last() != Errno.EINTR) {
                throw Errno.failure("cannot read at byte " + offset);
            }
        }
    }

    /** Reads at an offset until the direct buffer is full or the file ends. */
    public void fill(ByteBuffer direct, long offset) throws IOException {
        long at = offset;
        for (int read = read(direct, at); read > 0 && direct.hasRemaining(); read = read(direct, at)) {
            at += read;
        }
    }

    /**
     * Like {@link #fill}, but bypasses the page cache if the file system has direct reads. Takes any buffer and offset. Leaves O_DIRECT
     * set, also for other processes that have this descriptor.
     */
    public void fillUncached(ByteBuffer buffer, long offset) throws IOException {
        if (!setDirect(true) || !fillDirectly(buffer, offset)) {
            var _ = setDirect(false);
            fill(buffer, offset);
        }
    }

    /** Returns whether O_DIRECT is set. Once it is cleared, it stays so, because other threads may be reading without alignment. */
    private synchronized boolean setDirect(boolean isWanted) {
        mayReadDirectly &= isWanted;
        return LIBC.fcntl(number, F_SETFL, mayReadDirectly ? O_DIRECT : 0) == 0 && mayReadDirectly;
    }

    /** False if the read is refused. The CIFS client of older kernels does so, although it accepts the flag. */
    private boolean fillDirectly(ByteBuffer buffer, long offset) throws IOException {
        int start = (int) (offset % ALIGNMENT_BYTES);
        int end = start + buffer.remaining();
        try (Arena arena = Arena.ofConfined()) {
            ByteBuffer aligned = arena.allocate(
                            (long) Math.ceilDiv(end, ALIGNMENT_BYTES) * ALIGNMENT_BYTES, ALIGNMENT_BYTES)
                    .asByteBuffer();
            long read = -1;
            while (aligned.position() < end && read != 0) {
                read = LIBC.pread(number, aligned, aligned.remaining(), offset - start + aligned.position());
                if (read >= 0) {
                    aligned.position(aligned.position() + (int) read);
                } else if (Errno.last() == Errno.EINVAL) {
                    return false;
                } else if (Errno.last() != Errno.EINTR) {
                    throw Errno.failure("cannot read at byte " + offset);
                }
            }
            buffer.put(aligned.slice(start, Math.clamp(aligned.position(), start, end) - start));
            return true;
        }
    }

    /** Allocates the blocks of an empty file, and sets its size. Returns false if the file system does not. */
    public boolean allocate(long sizeBytes) {
        return LIBC.fallocate(number, 0, 0, sizeBytes) == 0;
    }

    /**
     * Has the kernel copy a range of another file to the same offset in this one, and starts to write it to the disk. This uses
     * sendfile(2), because copy_file_range(2) does not work between file systems.
     */
    public void copy(Descriptor source, long offset, long length) throws IOException {
        // Each call needs a file position of its own.
        try (Descriptor own = opened(openat(path(), O_RDWR, 0), "cannot open the copy")) {
            if (LIBC.lseek(own.number, offset, SEEK_SET) != offset) {
                throw Errno.failure("cannot seek to byte " + offset);
            }
            for (long at = offset; at < offset + length; ) {
                long sent = LIBC.sendfile(own.number, source.number, new long[] {at}, offset + length - at);
                if (sent == 0) {
                    throw new EOFException("the original ends at byte " + at);
                }
                if (sent < 0 && Errno.last() != Errno.EINTR) {
                    throw Errno.failure("cannot copy at byte " + at);
                }
                at += Math.max(0, sent);
            }
            LIBC.sync_file_range(own.number, offset, length, Libc.SYNC_FILE_RANGE_WRITE); // the sync reports errors
        }
    }

    /** Returns whether new files in this folder may inherit an ACL. */
    public boolean passesOnAcl() {
        return Stream.of("system.posix_acl_default", "system.nfs4_acl")
                .anyMatch(name -> LIBC.fgetxattr(number, name, new byte[1], 0) >= 0);
    }

    /** Returns whether it has a POSIX ACL beyond its mode. */
    public boolean hasAcl() {
        return LIBC.fgetxattr(number, "system.posix_acl_access", new byte[1], 0) >= 0;
    }

    /** Drops the file from the page cache, except for pages that are dirty or mapped. */
    public void dropCache() {
        LIBC.posix_fadvise(number, 0, 0, POSIX_FADV_DONTNEED);
    }

    @Override
    public synchronized void close() {
        if (!closed) {
            closed = true;
            LIBC.close(number);
        }
    }
}
