package ringpull.origin;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Fills each buffer, unless the bytes arrive slowly. TLS returns one record at a time, and each write to a file has a fixed
 * cost. Bytes that arrived before a failure are returned first.
 */
public final class GatheredStream extends ForwardingStream {
    private static final long GATHER_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private final OriginStream stream;
    private @Nullable IOException failure;

    public GatheredStream(OriginStream stream) {
        super(stream);
        this.stream = stream;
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

    @Override
    public void close() {
        stream.close();
    }
}
