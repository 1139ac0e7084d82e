package ringpull.core.layer;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.zip.CRC32;
import ringpull.core.blob.Chain;

/** Reads gzip (RFC 1952) with any number of members, from its start or from a {@link RestartPoint}. */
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

    private final Input blob;
    private final ByteBuffer input;
    private final Deflate deflate;
    private final CRC32 checksum = new CRC32();

    /** The offset in the blob that follows the buffered input. */
    private long readOffset;

    private boolean isInMember;

    /** False for the member in which a restart point lies. Only the diffID verifies that one. */
    private boolean isWholeMember;

    private int memberBytes;

    Gzip(Input blob, ByteBuffer buffer, Deflate deflate) {
        this.blob = blob;
        this.deflate = deflate;
        input = buffer.clear().flip();
    }

    /** Must precede the first read. */
    void restartAt(RestartPoint point) throws IOException {
        readOffset = point.gzipOffset() - 1;
        deflate.restart(point.bits(), number(1) >> (Byte.SIZE - point.bits()), point.window());
        isInMember = true;
    }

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
        boolean hasMore = deflate.inflate(input, tar);
        if (isWholeMember) {
            checksum.update(tar.slice(start, tar.position() - start));
            memberBytes += tar.position() - start;
        }
        if (!hasMore) {
            unread(deflate.surplusBytes());
            readTrailer();
        }
        return true;
    }

    /** Returns the point at this position, if a block starts here and the library tells so. */
    Optional<RestartPoint> point(long tarOffset, Chain hash) throws Declined {
        return deflate instanceof Zlib zlib && zlib.isAtBlock()
                ? Optional.of(zlib.point(readOffset - input.remaining(), tarOffset, hash.state()))
                : Optional.empty();
    }

    private void unread(int bytes) {
        if (bytes <= input.position()) {
            input.position(input.position() - bytes);
        } else {
            readOffset -= input.remaining() + bytes;
            input.limit(0);
        }
    }

    private void readHeader() throws IOException {
        if (number(3) != MAGIC) {
            throw irregular("is followed by other data");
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
                    throw irregular("has too long a header");
                }
            }
        }
        deflate.reset();
        checksum.reset();
        memberBytes = 0;
        isInMember = true;
        isWholeMember = true;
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

    /** Go refuses such a stream, but containerd uses pigz or igzip where one is installed. */
    private static Declined irregular(String problem) {
        return new Declined(Declined.Kind.UNSUPPORTED, "the gzip stream " + problem);
    }

    static Declined malformed(String problem) {
        return new Declined(Declined.Kind.MALFORMED, "the gzip stream " + problem);
    }

    @Override
    public void close() {
        deflate.close();
    }
}
