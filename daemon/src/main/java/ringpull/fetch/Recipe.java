package ringpull.fetch;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/** A way to put a blob together from a base: an older blob that has most of its bytes. The result need not be right. */
public interface Recipe extends AutoCloseable {
    /** The size of the new blob. */
    long sizeBytes();

    /**
     * Writes the new blob from start to end. It may block, for example on the bytes that the base lacks.
     *
     * @return empty if the blob is better downloaded
     */
    Optional<Reuse> write(Output out) throws IOException, InterruptedException;

    /** Called after the blob was stored, or the attempt was given up. */
    @Override
    default void close() throws IOException {}

    /** Receives the new blob. Used by one thread at a time. */
    interface Output {
        /** Appends the bytes, and consumes the buffer. */
        void write(ByteBuffer bytes) throws IOException;
    }

    /**
     * @param base names the base in the trace
     * @param bytes the part of the new blob that the base provided
     */
    record Reuse(String base, long bytes) {}
}
