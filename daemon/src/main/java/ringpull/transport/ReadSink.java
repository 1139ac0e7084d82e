package ringpull.transport;

import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** The destination for the bytes that a transport reads. */
@FunctionalInterface
public interface ReadSink {
    /** A blob of at most this size is small. Its client waits for latency more than for bandwidth. */
    long SMALL_BLOB_BYTES = 8 << 20;

    /** How a read ranks among those from the same holder. A transport without a queue ignores it. */
    enum Priority {
        /** A read of a small blob. It does not queue behind the others. */
        HIGH,

        NORMAL,

        /** A read of a large blob that no other member waits for. It pauses briefly while a small blob arrives. */
        LOW
    }

    default Priority priority() {
        return Priority.NORMAL;
    }

    /**
     * Writes the bytes at this offset of the blob, and consumes the buffer. The calls for one range are sequential and
     * in order; calls for concurrent ranges may interleave. May block on disk I/O.
     */
    void write(long offset, ByteBuffer bytes) throws IOException;

    /**
     * Offers memory for the next bytes, or returns null. A transport that receives into it, flips it and passes that same buffer
     * to {@link #write} saves a copy. The memory must not be touched after the next call, or after the read has ended. May block on
     * disk I/O.
     */
    default @Nullable ByteBuffer space() throws IOException {
        return null;
    }
}
