package ringpull.transport;

import java.io.IOException;
import java.nio.ByteBuffer;

/** The destination for the bytes that a transport reads. */
@FunctionalInterface
public interface Landing {
    /**
     * Writes the bytes at this offset of the blob, and consumes the buffer. The calls for one range are sequential and
     * in order; calls for concurrent ranges may interleave. May block on disk I/O.
     */
    void write(long offset, ByteBuffer bytes) throws IOException;
}
