package ringpull.core.layer;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ArrayBlockingQueue;
import ringpull.core.limits.Pools;

/** Inflates a stream in order, on the caller's thread, for content whose tar no digest covers. Not thread-safe. */
public final class GzipStream extends InputStream {
    /** Only a collection frees direct memory, and a folder may have thousands of layers. */
    private static final Queue<Memory> IDLE = new ArrayBlockingQueue<>(Pools.FILES_AT_ONCE);

    private final Memory memory = Objects.requireNonNullElseGet(IDLE.poll(), Memory::new);
    private final Gzip gzip;
    private final ByteBuffer output = memory.output.duplicate().flip();
    private boolean hasMore = true;
    private boolean isClosed;

    private static final class Memory {
        final ByteBuffer input = ByteBuffer.allocateDirect(Gzip.STEP_BYTES);
        final ByteBuffer output = ByteBuffer.allocateDirect(4 * Gzip.STEP_BYTES);
        final Optional<Deflate> isal = Isal.LIBRARY.map(Isal::new);
    }

    /** @param source begins with gzip's first two bytes, and stays open */
    public GzipStream(InputStream source) {
        byte[] step = new byte[Gzip.STEP_BYTES];
        Input inOrder = (direct, _) -> {
            int read = source.read(step, 0, direct.remaining());
            direct.put(step, 0, Math.max(0, read));
            return read;
        };
        gzip = new Gzip(inOrder, memory.input, memory.isal.orElseGet(Zlib::new), null, false);
    }

    private boolean fill() throws IOException {
        if (isClosed) {
            throw new IOException("the stream is closed");
        }
        while (hasMore && !output.hasRemaining()) {
            try {
                hasMore = gzip.read(output.clear());
            } finally {
                output.flip();
            }
        }
        return output.hasRemaining();
    }

    @Override
    public int read() throws IOException {
        return fill() ? Byte.toUnsignedInt(output.get()) : -1;
    }

    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
        if (length > 0 && !fill()) {
            return -1;
        }
        int count = Math.min(length, output.remaining());
        output.get(bytes, offset, count);
        return count;
    }

    @Override
    public void close() {
        if (!isClosed) {
            isClosed = true;
            gzip.close();
            var _ = IDLE.offer(memory);
        }
    }
}
