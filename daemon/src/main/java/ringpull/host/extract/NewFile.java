package ringpull.host.extract;

import static ringpull.host.os.Libc.AT_FDCWD;
import static ringpull.host.os.Libc.LIBC;

import java.nio.ByteBuffer;
import ringpull.core.layer.Declined;
import ringpull.host.os.Libc;

/** A file that is created by its first write. It replaces nothing, and no link is followed to it. Not thread-safe. */
final class NewFile implements AutoCloseable {
    private final String path;
    private final int permissions;
    private int descriptor = -1;

    NewFile(String path, int permissions) {
        this.path = path;
        this.permissions = permissions;
    }

    /** Writes and consumes all bytes. */
    void write(ByteBuffer bytes, long offset) throws Declined {
        if (descriptor < 0) {
            int opened = LIBC.openat(AT_FDCWD, Kernel.c(path), Libc.O_WRONLY | Libc.O_CREAT | Libc.O_EXCL, permissions);
            descriptor = (int) Kernel.check(opened, "create", path);
        }
        long end = offset + bytes.remaining();
        while (bytes.hasRemaining()) {
            long written = LIBC.pwrite(descriptor, bytes, bytes.remaining(), end - bytes.remaining());
            bytes.position(bytes.position() + (int) Kernel.check(written, "write", path));
        }
    }

    @Override
    public void close() throws Declined {
        if (descriptor >= 0) {
            int result = LIBC.close(descriptor);
            descriptor = -1;
            Kernel.check(result, "write", path);
        }
    }
}
