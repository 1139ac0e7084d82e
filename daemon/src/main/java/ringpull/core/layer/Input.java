package ringpull.core.layer;

import java.io.IOException;
import java.nio.ByteBuffer;

/** A file that several threads read at once. */
@FunctionalInterface
public interface Input {
    /** Reads into a direct buffer and advances its position. Returns the number of bytes, which is 0 or less only at the end. */
    int read(ByteBuffer direct, long offset) throws IOException;

    /** Reads until the buffer is full or the file ends, and flips the buffer. */
    default ByteBuffer fill(ByteBuffer direct, long offset) throws IOException {
        direct.clear();
        int read = 1;
        while (direct.hasRemaining() && read > 0) {
            read = read(direct, offset + direct.position());
        }
        return direct.flip();
    }
}
