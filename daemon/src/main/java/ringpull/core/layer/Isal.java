package ringpull.core.layer;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Optional;
import jnr.ffi.LibraryLoader;
import jnr.ffi.annotations.IgnoreError;
import jnr.ffi.annotations.In;

/** Intel's ISA-L, which is optional. It is about twice as fast as zlib, but cannot find restart points. */
final class Isal implements Deflate {
    static final Optional<Functions> LIBRARY = load();

    /** More than the 86 KiB of struct inflate_state. */
    static final int STATE_BYTES = 128 << 10;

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

    /** @param memory has {@link #STATE_BYTES} */
    Isal(Functions library, ByteBuffer memory) {
        this.library = library;
        fields = memory.order(ByteOrder.nativeOrder());
        state = Deflate.address(fields);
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

    @Override
    public void restart(int bits, int value, byte[] window) throws Declined {
        fields.putLong(READ_IN, value).putInt(READ_IN_LENGTH, bits);
        if (window.length > 0 && library.isal_inflate_set_dict(state, window, window.length) != 0) {
            throw RestartPoint.wrong();
        }
    }

    /** A call that changes nothing is taken for the end. If the stream is truncated instead, its trailer or its diffID shows that. */
    @Override
    public boolean inflate(ByteBuffer input, ByteBuffer output) throws Declined {
        int before = input.remaining() + output.remaining();
        fields.putLong(NEXT_IN, Deflate.address(input)).putInt(AVAIL_IN, input.remaining());
        fields.putLong(NEXT_OUT, Deflate.address(output)).putInt(AVAIL_OUT, output.remaining());
        if (library.isal_inflate(state) != 0) {
            throw Gzip.malformed("has invalid data");
        }
        input.position(input.limit() - fields.getInt(AVAIL_IN));
        output.position(output.limit() - fields.getInt(AVAIL_OUT));
        return input.remaining() + output.remaining() < before;
    }

    @Override
    public int surplusBytes() {
        return Math.max(0, fields.getInt(READ_IN_LENGTH)) / Byte.SIZE;
    }

    @Override
    public void close() {}

    /** The functions that jnr-ffi binds. */
    @IgnoreError
    public interface Functions {
        void isal_inflate_init(long state);

        int isal_inflate_set_dict(long state, @In byte[] window, int length);

        int isal_inflate(long state);
    }
}
