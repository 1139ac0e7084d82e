package ringpull.core.layer;

import java.io.IOException;
import java.nio.ByteBuffer;

/** Receives bytes with their offset. */
@FunctionalInterface
public interface Sink {
    /** @param direct valid only during the call */
    void write(ByteBuffer direct, long offset) throws IOException;
}
