package ringpull.core.layer;

import java.nio.ByteBuffer;

/** A library's decoder for the deflate stream (RFC 1951) of one gzip member after another. Buffers must be direct. */
interface Deflate extends AutoCloseable {
    /** Begins a member. */
    void reset();

    /** Advances both buffers. The output has space, and the input is empty only at the end of the blob. Returns false at the member's end. */
    boolean inflate(ByteBuffer input, ByteBuffer output) throws Declined;

    /** The bytes that were taken from the input, but follow the member's end. They are at most eight. */
    ByteBuffer surplus();

    @Override
    void close();
}
