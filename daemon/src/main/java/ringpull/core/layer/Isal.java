package ringpull.core.layer;

import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Optional;
import jnr.ffi.LibraryLoader;
import jnr.ffi.annotations.IgnoreError;

/** Intel's ISA-L, which is optional. It is about twice as fast as zlib, and its whole state is in memory that can be copied. */
final class Isal implements Deflate {
    static final Optional<Functions> LIBRARY = load();

    /** More than the 86 KiB of struct inflate_state. */
    private static final int STATE_BYTES = 128 << 10;

    /** A block can refer to this many earlier bytes. */
    static final int WINDOW_BYTES = 32 << 10;

    private static final ByteBuffer ZEROS = ByteBuffer.allocateDirect(WINDOW_BYTES);

    // The offsets of its first fields on 64-bit Linux. Those of later ones depend on build options.
    private static final int NEXT_OUT = 0;
    private static final int AVAIL_OUT = 8;
    private static final int NEXT_IN = 16;
    private static final int READ_IN = 24;
    private static final int AVAIL_IN = 32;
    private static final int READ_IN_LENGTH = 36;

    private final Functions library;
    private final ByteBuffer fields;
    private final long state;

    Isal(Functions library) {
        this.library = library;
        fields = ByteBuffer.allocateDirect(STATE_BYTES).order(ByteOrder.nativeOrder());
        state = address(fields);
        reset();
    }

    private static Optional<Functions> load() {
        try {
            return Optional.of(
                    LibraryLoader.create(Functions.class).failImmediately().load("libisal.so.2"));
        } catch (UnsatisfiedLinkError e) {
            return Optional.empty();
        }
    }

    @Override
    public void reset() {
        library.isal_inflate_init(state);
    }

    /** Begins within a member, with a block whose first bits are in {@code value}. The unknown bytes before it count as zeros. */
    void startAt(int bits, int value) {
        reset();
        fields.putLong(READ_IN, value).putInt(READ_IN_LENGTH, bits);
        library.isal_inflate_set_dict(state, address(ZEROS), WINDOW_BYTES); // fails only within a block
    }

    /** Continues where another decoder has stopped. */
    void adopt(Isal other) {
        fields.put(0, other.fields, 0, STATE_BYTES);
    }

    /** The address of a buffer's position. */
    private static long address(ByteBuffer direct) {
        if (!direct.isDirect()) {
            throw new IllegalArgumentException("a native library needs a direct buffer");
        }
        return MemorySegment.ofBuffer(direct).address();
    }

    /** A call that changes nothing is taken for the end. If the stream is truncated instead, its trailer or its diffID shows that. */
    @Override
    public boolean inflate(ByteBuffer input, ByteBuffer output) throws Declined {
        int before = input.remaining() + output.remaining();
        fields.putLong(NEXT_IN, address(input)).putInt(AVAIL_IN, input.remaining());
        fields.putLong(NEXT_OUT, address(output)).putInt(AVAIL_OUT, output.remaining());
        if (library.isal_inflate(state) != 0) {
            throw Gzip.malformed("has invalid data");
        }
        input.position(input.limit() - fields.getInt(AVAIL_IN));
        output.position(output.limit() - fields.getInt(AVAIL_OUT));
        return input.remaining() + output.remaining() < before;
    }

    @Override
    public ByteBuffer surplus() {
        int bits = Math.clamp(fields.getInt(READ_IN_LENGTH), 0, Long.SIZE);
        return ByteBuffer.allocate(Long.BYTES)
                .order(ByteOrder.LITTLE_ENDIAN)
                .putLong(0, fields.getLong(READ_IN) >>> (bits % Byte.SIZE))
                .limit(bits / Byte.SIZE);
    }

    @Override
    public void close() {}

    /** The functions that jnr-ffi binds. */
    @IgnoreError
    public interface Functions {
        void isal_inflate_init(long state);

        int isal_inflate_set_dict(long state, long window, int length);

        int isal_inflate(long state);
    }
}
