package ringpull.transport.nvmeof;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.BlockingDeque;
import java.util.concurrent.LinkedBlockingDeque;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A pool of direct buffers for disk reads. The connections to all holders share it, because other code needs the JVM's
 * direct memory too. Thread-safe.
 */
final class Buffers {
    /** The size of one read request. The kernel splits it as the device requires. */
    static final int PIECE_BYTES = 1 << 20;

    /** Maximum number of buffers. The buffer of an aborted read counts until the kernel finishes that read. */
    static final int BUFFERS_MAX = 48;

    private final BlockingDeque<ByteBuffer> free = new LinkedBlockingDeque<>();
    private int made;

    /** Takes a buffer, waiting up to this long for one. */
    ByteBuffer take(long waitNanos) throws IOException, InterruptedException {
        ByteBuffer buffer = takeIfFree();
        if (buffer == null) {
            buffer = free.pollLast(waitNanos, TimeUnit.NANOSECONDS);
        }
        if (buffer == null) {
            throw new IOException("no read completed in time");
        }
        return buffer;
    }

    /** Takes a buffer, or returns null if none is available. */
    synchronized @Nullable ByteBuffer takeIfFree() {
        ByteBuffer buffer = free.pollLast();
        if (buffer == null && made < BUFFERS_MAX) {
            made++;
            buffer = ByteBuffer.allocateDirect(PIECE_BYTES + DiskLayout.BLOCK_BYTES)
                    .alignedSlice(DiskLayout.BLOCK_BYTES);
        }
        return buffer;
    }

    void give(ByteBuffer buffer) {
        free.addLast(buffer);
    }
}
