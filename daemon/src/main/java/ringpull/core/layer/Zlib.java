package ringpull.core.layer;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import jnr.ffi.LibraryLoader;
import jnr.ffi.annotations.IgnoreError;
import jnr.ffi.annotations.In;
import jnr.ffi.annotations.Out;

/** The system's zlib, which stops at the start of each block. The JDK's {@code Inflater} can neither do that nor start within a byte. */
final class Zlib implements Deflate {
    private static final Functions LIBRARY =
            LibraryLoader.create(Functions.class).failImmediately().load("libz.so.1");

    // The size of z_stream on 64-bit Linux, and the offsets of its fields.
    private static final int STREAM_BYTES = 112;
    private static final int NEXT_IN = 0;
    private static final int AVAIL_IN = 8;
    private static final int NEXT_OUT = 24;
    private static final int AVAIL_OUT = 32;
    private static final int DATA_TYPE = 88;

    // zlib's constants.
    private static final int RAW_DEFLATE = -15;
    private static final int Z_BLOCK = 5;
    private static final int Z_OK = 0;
    private static final int Z_STREAM_END = 1;
    private static final int Z_BUF_ERROR = -5;
    private static final int UNUSED_BITS = 7;
    private static final int LAST_BLOCK = 64;
    private static final int END_OF_BLOCK = 128;

    private final ByteBuffer fields = ByteBuffer.allocateDirect(STREAM_BYTES).order(ByteOrder.nativeOrder());
    private final long stream = Deflate.address(fields);
    private int dataType;

    Zlib() throws Declined {
        require(LIBRARY.inflateInit2_(stream, RAW_DEFLATE, "1.2.11", STREAM_BYTES));
    }

    @Override
    public void reset() throws Declined {
        require(LIBRARY.inflateReset(stream));
        dataType = END_OF_BLOCK;
    }

    @Override
    public void restart(int bits, int value, byte[] window) throws Declined {
        require(LIBRARY.inflatePrime(stream, bits, value));
        if (window.length > 0) {
            require(LIBRARY.inflateSetDictionary(stream, window, window.length));
        }
    }

    @Override
    public boolean inflate(ByteBuffer input, ByteBuffer output) throws Declined {
        boolean hasInput = input.hasRemaining();
        fields.putLong(NEXT_IN, Deflate.address(input)).putInt(AVAIL_IN, input.remaining());
        fields.putLong(NEXT_OUT, Deflate.address(output)).putInt(AVAIL_OUT, output.remaining());
        int result = LIBRARY.inflate(stream, Z_BLOCK);
        input.position(input.limit() - fields.getInt(AVAIL_IN));
        output.position(output.limit() - fields.getInt(AVAIL_OUT));
        dataType = result == Z_STREAM_END ? LAST_BLOCK : fields.getInt(DATA_TYPE);
        if (result != Z_OK && result != Z_STREAM_END && !(result == Z_BUF_ERROR && hasInput)) {
            throw Gzip.malformed(result == Z_BUF_ERROR ? "is truncated" : "has invalid data");
        }
        return result != Z_STREAM_END;
    }

    @Override
    public int surplusBytes() {
        return 0;
    }

    boolean isAtBlock() {
        return (dataType & (END_OF_BLOCK | LAST_BLOCK)) == END_OF_BLOCK;
    }

    /** Requires {@link #isAtBlock}. */
    RestartPoint point(long gzipOffset, long tarOffset, byte[] hashState) throws Declined {
        byte[] window = new byte[RestartPoint.WINDOW_BYTES];
        int[] length = {0};
        require(LIBRARY.inflateGetDictionary(stream, window, length));
        return new RestartPoint(
                gzipOffset, dataType & UNUSED_BITS, tarOffset, hashState, Arrays.copyOf(window, length[0]));
    }

    private static void require(int result) throws Declined {
        if (result != Z_OK) {
            throw new Declined(Declined.Kind.FAILED, "zlib has returned " + result);
        }
    }

    @Override
    public void close() {
        LIBRARY.inflateEnd(stream);
    }

    /** The functions that jnr-ffi binds. */
    @IgnoreError
    public interface Functions {
        int inflateInit2_(long stream, int windowBits, String version, int streamBytes);

        int inflateReset(long stream);

        int inflatePrime(long stream, int bits, int value);

        int inflateSetDictionary(long stream, @In byte[] window, int length);

        int inflateGetDictionary(long stream, @Out byte[] window, int[] length);

        int inflate(long stream, int flush);

        int inflateEnd(long stream);
    }
}
