package ringpull.core.layer;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.zip.CRC32;
import org.jspecify.annotations.Nullable;

/** Reads gzip (RFC 1952) with any number of members. */
final class Gzip implements Decoder {
    /** The first three bytes, in little-endian order. */
    static final int MAGIC = 0x088b1f;

    /** The size of the input buffer. Reads begin at its multiples. */
    static final int STEP_BYTES = 64 << 10;

    // The flags of a member. Builders use neither the header's checksum nor the reserved bits.
    private static final int TEXT = 1;
    private static final int HEADER_CHECKSUM = 2;
    private static final int EXTRA = 4;
    private static final int NAME = 8;
    private static final int COMMENT = 16;

    /** Go refuses a longer name or comment. */
    private static final int TEXT_BYTES_MAX = 511;

    private final Input blob;
    private final ByteBuffer input;
    private final Deflate deflate;
    private final @Nullable Guesses guesses;
    private final boolean isStrict;
    private ByteBuffer surplus = ByteBuffer.allocate(0);
    private final CRC32 checksum = new CRC32();

    /** The offset in the blob that follows the buffered input. */
    private long readOffset;

    private boolean isInMember;

    private int memberBytes;

    /**
     * @param guesses null to inflate in order
     * @param isStrict whether to refuse what Go refuses and gzip accepts
     */
    Gzip(Input blob, ByteBuffer buffer, Deflate deflate, @Nullable Guesses guesses, boolean isStrict) {
        this.blob = blob;
        this.deflate = deflate;
        this.guesses = guesses;
        this.isStrict = isStrict;
        input = buffer.clear().flip();
    }

    @Override
    public boolean read(ByteBuffer tar) throws IOException {
        if (!isInMember) {
            return refill() && readHeader();
        }
        int start = tar.position();
        boolean hasMore = (guesses != null && guesses.copyTo(tar)) || inflate(tar);
        checksum.update(tar.slice(start, tar.position() - start));
        memberBytes += tar.position() - start;
        if (!hasMore) {
            readTrailer();
        }
        return true;
    }

    /** Returns false at the member's end. */
    private boolean inflate(ByteBuffer tar) throws IOException {
        refill();
        int start = tar.position();
        boolean hasMore = deflate.inflate(input, tar);
        if (guesses != null) {
            guesses.compare(tar.slice(start, tar.position() - start));
            if (!hasMore) {
                guesses.endMember();
            } else if (!input.hasRemaining() && tar.hasRemaining()) {
                long next = guesses.reached(readOffset);
                if (next != readOffset) {
                    skipTo(next);
                }
            }
        }
        return hasMore;
    }

    private void skipTo(long offset) throws IOException {
        int inStep = (int) (offset % STEP_BYTES);
        readOffset = offset - inStep;
        refill();
        input.position(Math.min(inStep, input.limit()));
    }

    /** Returns false if padding follows the last member. */
    private boolean readHeader() throws IOException {
        for (int shift = 0; shift < 3 * Byte.SIZE; shift += Byte.SIZE) {
            if (!refill() || number(1) != ((MAGIC >> shift) & 0xff)) {
                if (isStrict) {
                    throw irregular("is followed by other data");
                }
                if (shift == 2 * Byte.SIZE) {
                    throw malformed("has an unknown method");
                }
                return false;
            }
        }
        int flags = number(1);
        if (isStrict && (flags & ~(TEXT | EXTRA | NAME | COMMENT)) != 0) {
            throw new Declined(Declined.Kind.UNSUPPORTED, "a gzip header has the flags " + flags);
        }
        skip(6); // the time, the level and the operating system
        skip((flags & EXTRA) == 0 ? 0 : number(2));
        for (int texts = Integer.bitCount(flags & (NAME | COMMENT)); texts > 0; texts--) {
            for (int length = 1; number(1) != 0; length++) {
                if (isStrict && length > TEXT_BYTES_MAX) {
                    throw irregular("has too long a header");
                }
            }
        }
        skip((flags & HEADER_CHECKSUM) == 0 ? 0 : 2);
        deflate.reset();
        checksum.reset();
        memberBytes = 0;
        isInMember = true;
        return true;
    }

    private void readTrailer() throws IOException {
        surplus = deflate.surplus();
        int statedChecksum = number(4);
        int statedBytes = number(4);
        if (statedChecksum != (int) checksum.getValue() || statedBytes != memberBytes) {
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
            if (!surplus.hasRemaining() && !refill()) {
                throw malformed("is truncated");
            }
            value |= ((surplus.hasRemaining() ? surplus : input).get() & 0xff) << (Byte.SIZE * i);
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

    /** Go refuses such a stream, but containerd uses pigz or igzip where one is installed. */
    private static Declined irregular(String problem) {
        return new Declined(Declined.Kind.UNSUPPORTED, "the gzip stream " + problem);
    }

    static Declined malformed(String problem) {
        return new Declined(Declined.Kind.MALFORMED, "the gzip stream " + problem);
    }

    @Override
    public void close() {
        if (guesses != null) {
            guesses.close();
        }
        deflate.close();
    }
}
