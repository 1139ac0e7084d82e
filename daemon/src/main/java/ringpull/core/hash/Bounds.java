package ringpull.core.hash;

import java.nio.ByteBuffer;

/** Checks buffer bounds before native code accesses the buffers. */
final class Bounds {
    private Bounds() {}

    static void check(ByteBuffer values, ByteBuffer data, int stride, int blocks, int lanes) {
        long dataBytes = (long) (lanes - 1) * stride + (long) blocks * Sha256.BLOCK_BYTES;
        if (stride < 0 || blocks < 0 || lanes < 1 || dataBytes > data.remaining()) {
            throw new IllegalArgumentException(blocks + " blocks in each of " + lanes + " lanes, " + stride
                    + " bytes apart, are not in " + data.remaining() + " bytes");
        }
        if ((long) lanes * Sha256.VALUE_BYTES > values.remaining() || values.isReadOnly()) {
            throw new IllegalArgumentException("the buffer is too small for " + lanes + " chaining values");
        }
        if (!values.isDirect() || !data.isDirect()) {
            throw new IllegalArgumentException("direct buffers are required");
        }
    }
}
