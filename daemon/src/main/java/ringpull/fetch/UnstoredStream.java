package ringpull.fetch;

import java.io.IOException;
import java.nio.ByteBuffer;
import ringpull.origin.OriginStream;

/** A whole blob that bypasses the store. */
record UnstoredStream(OriginStream stream, StoreBypass.Cause cause) implements OriginStream {
    @Override
    public long sizeBytes() {
        return stream.sizeBytes();
    }

    @Override
    public String mediaType() {
        return stream.mediaType();
    }

    @Override
    public boolean authentic() {
        return stream.authentic();
    }

    @Override
    public String endpoint() {
        return stream.endpoint();
    }

    @Override
    public int read(ByteBuffer into) throws IOException {
        return stream.read(into);
    }

    @Override
    public void close() {
        stream.close();
    }
}
