package ringpull.host.extract;

import static ringpull.host.extract.Kernel.LIBC;

import java.nio.ByteBuffer;
import ringpull.core.layer.Declined;

/** A file that is created by its first write. It replaces nothing, and no link is followed to it. Not thread-safe. */
final class NewFile implements AutoCloseable {
    private static final int WRITE_ONLY_CREATE_NEW = 01 | 0100 | 0200;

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
            int opened = LIBC.openat(Kernel.CURRENT_FOLDER, Kernel.c(path), WRITE_ONLY_CREATE_NEW, permissions);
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
