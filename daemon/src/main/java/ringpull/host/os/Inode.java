package ringpull.host.os;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.Optional;

/**
 * A file on this host in its current state. Two are equal only if the file was neither replaced nor changed in between. Reading one
 * costs a single system call, and no exception if the file is missing, which counts in a tree of many files.
 */
public record Inode(long device, FileStatus status) {
    private static final int AT_SYMLINK_NOFOLLOW = 0x100;
    private static final int DEVICE_OFFSET = 136;

    /** Asks the file's server, as {@link FileStatus#of} does. */
    public static Inode of(Descriptor file) throws IOException {
        return parse(FileStatus.statx(file, FileStatus.AT_STATX_FORCE_SYNC, FileStatus.FIELDS));
    }

    /** Follows links. Empty if the file is missing, or cannot be reached. */
    public static Optional<Inode> behind(Path path) {
        return read(path, 0);
    }

    /** Like {@link #behind}, but the last name of the path is not followed. */
    public static Optional<Inode> at(Path path) {
        return read(path, AT_SYMLINK_NOFOLLOW);
    }

    private static Optional<Inode> read(Path path, int flags) {
        byte[] status = new byte[FileStatus.STATX_BYTES];
        return Libc.LIBC.statx(Libc.AT_FDCWD, Descriptor.encoded(path), flags, FileStatus.FIELDS, status) == 0
                ? Optional.of(parse(ByteBuffer.wrap(status).order(ByteOrder.nativeOrder())))
                : Optional.empty();
    }

    private static Inode parse(ByteBuffer status) {
        return new Inode(status.getLong(DEVICE_OFFSET), FileStatus.parse(status));
    }
}
