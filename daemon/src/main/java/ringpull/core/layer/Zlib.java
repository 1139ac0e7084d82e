package ringpull.core.layer;

import java.nio.ByteBuffer;
import java.util.zip.DataFormatException;
import java.util.zip.Inflater;

/** The JDK's decoder, for hosts without ISA-L. */
final class Zlib implements Deflate {
    private final Inflater inflater = new Inflater(true);

    @Override
    public void reset() {
        inflater.reset();
    }

    @Override
    public boolean inflate(ByteBuffer input, ByteBuffer output) throws Declined {
        if (!input.hasRemaining()) {
            throw Gzip.malformed("is truncated");
        }
        try {
            inflater.setInput(input);
            inflater.inflate(output);
            return !inflater.finished();
        } catch (DataFormatException e) {
            throw Gzip.malformed("has invalid data");
        }
    }

    @Override
    public ByteBuffer surplus() {
        return ByteBuffer.allocate(0);
    }

    @Override
    public void close() {
        inflater.end();
    }
}
