package ringpull.origin;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import ringpull.core.limits.SpareBuffers;

/**
 * Copies an origin's stream in steps, on one of the {@link StreamThreads}. The sink gets every byte that arrived before a failure, so
 * the next stream can resume at the offset that this one reached. The caller decides whether and where to open that stream.
 */
public final class StreamCopy {
    /** The usual step. It divides the size of a chunk. */
    public static final int STEP_BYTES = 256 << 10;

    private static final SpareBuffers STEPS = new SpareBuffers(STEP_BYTES);

    private StreamCopy() {}

    /** The destination of a copy. Its methods are called on the copying thread. */
    public interface Sink {
        /** Whether to read on from this offset in the blob. */
        default boolean wants(long offset) {
            return true;
        }

        /** Takes the next bytes, which never cross a multiple of the step. The buffer is reused afterwards. */
        void write(long offset, ByteBuffer bytes) throws IOException, InterruptedException;

        /** Called last if the stream fails, also if it was closed because the caller was interrupted. */
        default void broke(long offset, IOException failure) throws IOException {}
    }

    /**
     * Copies until the blob or the stream ends, the stream fails, or the sink wants no more.
     *
     * @param from the offset in the blob at which the stream was opened
     * @return the number of bytes copied
     * @throws IOException only if the sink throws it
     */
    public static long run(OriginStream stream, long from, int stepBytes, Sink sink)
            throws IOException, InterruptedException {
        return StreamThreads.call(stream, () -> copy(new GatheredStream(stream), from, stepBytes, sink) - from);
    }

    private static long copy(OriginStream stream, long from, int stepBytes, Sink sink)
            throws IOException, InterruptedException {
        ByteBuffer step = stepBytes == STEP_BYTES ? STEPS.take() : ByteBuffer.allocate(stepBytes);
        long offset = from;
        while (offset < stream.sizeBytes() && sink.wants(offset)) {
            step.clear().limit((int) Math.min(stepBytes - offset % stepBytes, stream.sizeBytes() - offset));
            int length;
            try {
                length = stream.read(step);
            } catch (IOException e) {
                sink.broke(offset, e);
                break;
            }
            if (length < 0) {
                break;
            }
            if (length > 0) {
                sink.write(offset, step.flip());
                offset += length;
            }
        }
        STEPS.release(step);
        return offset;
    }

    /**
     * Fills each buffer, unless the bytes arrive slowly. TLS returns one record at a time, and each write to a file has a fixed
     * cost. Bytes that arrived before a failure are returned first.
     */
    private static final class GatheredStream extends ForwardingStream {
        private static final long GATHER_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

        private @Nullable IOException failure;

        GatheredStream(OriginStream stream) {
            super(stream);
        }

        @Override
        public int read(ByteBuffer into) throws IOException {
            if (failure != null) {
                throw failure;
            }
            long startNanos = System.nanoTime();
            int start = into.position();
            int length = stream.read(into);
            if (length < 0) {
                return length;
            }
            try {
                while (length > 0 && into.hasRemaining() && System.nanoTime() - startNanos < GATHER_NANOS) {
                    length = stream.read(into);
                }
            } catch (IOException e) {
                failure = e;
            }
            return into.position() - start;
        }
    }
}
