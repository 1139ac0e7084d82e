package ringpull.core.layer;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.zip.CRC32;
import jnr.ffi.LibraryLoader;
import jnr.ffi.annotations.IgnoreError;
import jnr.ffi.annotations.In;
import jnr.ffi.annotations.Out;

/**
 * Inflates gzip (RFC 1952) with any number of members, from its start or from a {@link RestartPoint}. It calls the system's zlib,
 * because the JDK's {@code Inflater} can neither stop at the end of a block nor start within a byte.
 */
final class Gzip implements Decoder {
    /** The first three bytes, in little-endian order. */
    static final int MAGIC = 0x088b1f;

    // The flags of a member. Builders use neither the header's checksum nor the reserved bits.
    private static final int TEXT = 1;
    private static final int EXTRA = 4;
    private static final int NAME = 8;
    private static final int COMMENT = 16;

    /** Go refuses a longer name or comment. */
    private static final int TEXT_BYTES_MAX = 511;

    // The size of zlib's z_stream on 64-bit Linux, and the offsets of its fields.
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

    private final Input blob;
    private final ByteBuffer input;
    private final ByteBuffer fields = ByteBuffer.allocateDirect(STREAM_BYTES).order(ByteOrder.nativeOrder());
    private final long stream = address(fields);
    private final CRC32 checksum = new CRC32();

    /** The offset in the blob that follows the buffered input. */
    private long readOffset;

    private boolean isInMember;

    /** False for the member in which a restart point lies. Only the diffID verifies that one. */
    private boolean isWholeMember;

    private int memberBytes;
    private int dataType;

    Gzip(Input blob, ByteBuffer buffer) throws IOException {
        this.blob = blob;
        input = buffer.clear().flip();
        require(Zlib.INSTANCE.inflateInit2_(stream, RAW_DEFLATE, "1.2.11", STREAM_BYTES));
    }

    /** Must precede the first read. */
    void restartAt(RestartPoint point) throws IOException {
        readOffset = point.gzipOffset() - 1;
        require(Zlib.INSTANCE.inflatePrime(stream, point.bits(), number(1) >> (Byte.SIZE - point.bits())));
        if (point.window().length > 0) {
            require(Zlib.INSTANCE.inflateSetDictionary(stream, point.window(), point.window().length));
        }
        isInMember = true;
    }

    /** Stops at the start of each block. */
    @Override
    public boolean read(ByteBuffer tar) throws IOException {
        boolean hasInput = refill();
        if (!isInMember) {
            if (hasInput) {
                readHeader();
            }
            return hasInput;
        }
        int start = tar.position();
        fields.putLong(NEXT_IN, address(input)).putInt(AVAIL_IN, input.remaining());
        fields.putLong(NEXT_OUT, address(tar)).putInt(AVAIL_OUT, tar.remaining());
        int result = Zlib.INSTANCE.inflate(stream, Z_BLOCK);
        input.position(input.limit() - fields.getInt(AVAIL_IN));
        tar.position(tar.limit() - fields.getInt(AVAIL_OUT));
        dataType = fields.getInt(DATA_TYPE);
        if (isWholeMember) {
            checksum.update(tar.slice(start, tar.position() - start));
            memberBytes += tar.position() - start;
        }
        if (result == Z_STREAM_END) {
            readTrailer();
        } else if (result != Z_OK && !(result == Z_BUF_ERROR && hasInput)) {
            throw malformed(result == Z_BUF_ERROR ? "is truncated" : "has invalid data");
        }
        return true;
    }

    boolean isAtBlock() {
        return isInMember && (dataType & (END_OF_BLOCK | LAST_BLOCK)) == END_OF_BLOCK;
    }

    /** Requires {@link #isAtBlock}. */
    RestartPoint point(long tarOffset, byte[] hashState) throws IOException {
        byte[] window = new byte[RestartPoint.WINDOW_BYTES];
        int[] length = {0};
        require(Zlib.INSTANCE.inflateGetDictionary(stream, window, length));
        long gzipOffset = readOffset - input.remaining();
        return new RestartPoint(
                gzipOffset, dataType & UNUSED_BITS, tarOffset, hashState, Arrays.copyOf(window, length[0]));
    }

    private void readHeader() throws IOException {
        if (number(3) != MAGIC) {
            throw malformed("is followed by other data");
        }
        int flags = number(1);
        if ((flags & ~(TEXT | EXTRA | NAME | COMMENT)) != 0) {
            throw new Declined(Declined.Kind.UNSUPPORTED, "a gzip header has the flags " + flags);
        }
        skip(6); // the time, the level and the operating system
        skip((flags & EXTRA) == 0 ? 0 : number(2));
        for (int texts = Integer.bitCount(flags & (NAME | COMMENT)); texts > 0; texts--) {
            for (int length = 1; number(1) != 0; length++) {
                if (length > TEXT_BYTES_MAX) {
                    throw malformed("has too long a header");
                }
            }
        }
        require(Zlib.INSTANCE.inflateReset(stream));
        checksum.reset();
        memberBytes = 0;
        isInMember = true;
        isWholeMember = true;
        dataType = END_OF_BLOCK;
    }

    private void readTrailer() throws IOException {
        int statedChecksum = number(4);
        int statedBytes = number(4);
        if (isWholeMember && (statedChecksum != (int) checksum.getValue() || statedBytes != memberBytes)) {
            throw malformed("has a wrong checksum");
        }
        isInMember = false;
    }

    private void skip(int bytes) throws IOException {
        for (int i = 0; i < bytes; i++) {
            number(1);
        }
    }

    /** Reads a little-endian number. */
    private int number(int bytes) throws IOException {
        int value = 0;
        for (int i = 0; i < bytes; i++) {
            if (!refill()) {
                throw malformed("is truncated");
            }
            value |= (input.get() & 0xff) << (Byte.SIZE * i);
        }
        return value;
    }

    /** Returns false at the end of the blob. */
    private boolean refill() throws IOException {
        if (!input.hasRemaining()) {
            readOffset += blob.fill(input, readOffset).remaining();
        }
        return input.hasRemaining();
    }

    /** The address of a direct buffer's position. */
    private static long address(ByteBuffer direct) {
        if (!direct.isDirect()) {
            throw new IllegalArgumentException("zlib needs a direct buffer");
        }
        return MemorySegment.ofBuffer(direct).address();
    }

    private static void require(int result) throws Declined {
        if (result != Z_OK) {
            throw new Declined(Declined.Kind.FAILED, "zlib has returned " + result);
        }
    }

    private static Declined malformed(String problem) {
        return new Declined(Declined.Kind.MALFORMED, "the gzip stream " + problem);
    }

    @Override
    public void close() {
        Zlib.INSTANCE.inflateEnd(stream);
    }

    /** The functions of zlib that jnr-ffi binds. */
    @IgnoreError
    public interface Zlib {
        Zlib INSTANCE = LibraryLoader.create(Zlib.class).failImmediately().load("libz.so.1");

        int inflateInit2_(long stream, int windowBits, String version, int streamBytes);

        int inflateReset(long stream);

        int inflatePrime(long stream, int bits, int value);

        int inflateSetDictionary(long stream, @In byte[] window, int length);

        int inflateGetDictionary(long stream, @Out byte[] window, int[] length);

        int inflate(long stream, int flush);

        int inflateEnd(long stream);
    }
}
