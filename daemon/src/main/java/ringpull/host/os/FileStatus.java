package ringpull.host.os;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.time.Instant;

/**
 * The attributes of an open file, from statx(2). Calls may block, so do not make them on virtual threads.
 *
 * @param mode the type and the permissions
 * @param changed the ctime
 * @param isEncrypted whether the file system needs a user's key for it
 */
public record FileStatus(
        long inode, int owner, int mode, long sizeBytes, Instant modified, Instant changed, boolean isEncrypted) {
    /** No change can get a ctime of this age any more, even if the server's clock is behind. */
    public static final Duration SETTLED = Duration.ofMinutes(5);

    // Linux constants. The structure is the same on all processors.
    private static final int AT_EMPTY_PATH = 0x1000;
    static final int AT_STATX_FORCE_SYNC = 0x2000;
    private static final int AT_STATX_DONT_SYNC = 0x4000;
    private static final int STATX_ATTR_ENCRYPTED = 0x800;
    static final int STATX_BYTES = 256;
    private static final int S_IFDIR = 0040000;
    private static final int S_IFREG = 0100000;
    private static final int S_IFLNK = 0120000;
    private static final int S_IXUSR = 0100;

    /** STATX_TYPE, STATX_MODE, STATX_UID, STATX_MTIME, STATX_CTIME, STATX_INO and STATX_SIZE. */
    static final int FIELDS = 0x1 | 0x2 | 0x8 | 0x40 | 0x80 | 0x100 | 0x200;

    /** Asks the file's server, and so bypasses the attribute cache of NFS. */
    public static FileStatus of(Descriptor file) throws IOException {
        ByteBuffer status = statx(file, AT_STATX_FORCE_SYNC, FIELDS);
        if ((status.getInt(0) & FIELDS) != FIELDS) {
            throw new IOException(
                    "its file system does not report the inode number, the owner, the size and the times");
        }
        return parse(status);
    }

    static FileStatus parse(ByteBuffer status) {
        return new FileStatus(
                status.getLong(32),
                status.getInt(20),
                Short.toUnsignedInt(status.getShort(28)),
                status.getLong(40),
                time(status, 112),
                time(status, 96),
                (status.getLong(8) & STATX_ATTR_ENCRYPTED) != 0);
    }

    /** The device number as {@code major:minor}. No request is sent to the file's server. */
    public static String device(Descriptor file) throws IOException {
        ByteBuffer status = statx(file, AT_STATX_DONT_SYNC, 0);
        return status.getInt(136) + ":" + status.getInt(140);
    }

    static ByteBuffer statx(Descriptor file, int sync, int fields) throws IOException {
        byte[] status = new byte[STATX_BYTES];
        if (Libc.LIBC.statx(file.number(), new byte[1], AT_EMPTY_PATH | sync, fields, status) != 0) {
            throw Errno.failure("cannot read its attributes");
        }
        return ByteBuffer.wrap(status).order(ByteOrder.nativeOrder());
    }

    private static Instant time(ByteBuffer status, int offset) {
        long seconds = Math.clamp(status.getLong(offset), Instant.MIN.getEpochSecond(), Instant.MAX.getEpochSecond());
        return Instant.ofEpochSecond(seconds, Math.clamp(status.getInt(offset + Long.BYTES), 0, 999_999_999));
    }

    /**
     * Whether the bytes may still change without a new ctime. A write through a mapping sets it only if the page was clean, and
     * the kernel cleans pages well within this time.
     */
    public boolean isRecent(Instant now) {
        return Duration.between(changed, now).compareTo(SETTLED) <= 0;
    }

    public boolean isRegular() {
        return (mode & Libc.S_IFMT) == S_IFREG;
    }

    public boolean isFolder() {
        return (mode & Libc.S_IFMT) == S_IFDIR;
    }

    public boolean isLink() {
        return (mode & Libc.S_IFMT) == S_IFLNK;
    }

    public boolean isExecutable() {
        return (mode & S_IXUSR) != 0;
    }
}
