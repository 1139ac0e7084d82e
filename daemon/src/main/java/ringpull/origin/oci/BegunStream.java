package ringpull.origin.oci;

import java.io.IOException;
import java.nio.ByteBuffer;
import ringpull.origin.ForwardingStream;
import ringpull.origin.OriginStream;

/** Returns the bytes that were already read from a stream, and then its rest. */
final class BegunStream extends ForwardingStream {
    private final ByteBuffer begun;

    BegunStream(ByteBuffer begun, OriginStream rest) {
        super(rest);
        this.begun = begun;
    }

    @Override
    public int read(ByteBuffer into) throws IOException {
        if (!begun.hasRemaining()) {
            return stream.read(into);
        }
        int length = Math.min(begun.remaining(), into.remaining());
        into.put(begun.slice().limit(length));
        begun.position(begun.position() + length);
        return length;
    }
}
