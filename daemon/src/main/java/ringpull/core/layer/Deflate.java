package ringpull.core.layer;

import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;

/** A native library's decoder for the deflate stream (RFC 1951) of one gzip member after another. Buffers must be direct. */
interface Deflate extends AutoCloseable {
    /** Begins a member. */
    void reset() throws Declined;

    /** Begins within a member, with a block whose first bits are in {@code value}. Must be the first call. */
    void restart(int bits, int value, byte[] window) throws Declined;

    /** Advances both buffers. The output has space, and the input is empty only at the end of the blob. Returns false at the member's end. */
    boolean inflate(ByteBuffer input, ByteBuffer output) throws Declined;

    /** The number of bytes that were taken from the input, but follow the member's end. */
    int surplusBytes();

    @Override
    void close();

    /** The address of a buffer's position. */
    static long address(ByteBuffer direct) {
        if (!direct.isDirect()) {
            throw new IllegalArgumentException("a native library needs a direct buffer");
        }
        return MemorySegment.ofBuffer(direct).address();
    }
}
