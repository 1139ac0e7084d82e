package ringpull.core.blob;

import java.nio.ByteBuffer;
import ringpull.core.hash.Sha256;

/**
 * An incremental SHA-256 computation that can resume from a chaining value at any multiple of
 * {@link Sha256#BLOCK_BYTES}. Not thread-safe.
 */
public final class Chain {

    private static final int STAGING_BYTES = 16 << 10;
    private static final int LENGTH_BYTES = Long.BYTES;

    /** A tree has a chain for each file, and a direct buffer is expensive to allocate. */
    private static final ThreadLocal<ByteBuffer> STAGING =
            ThreadLocal.withInitial(() -> ByteBuffer.allocateDirect(STAGING_BYTES));

    private final Sha256 sha256;
    private final ByteBuffer value;

    /** Buffers an incomplete block. It has space for two blocks, which the final padding may need. */
    private final ByteBuffer open;

    private long hashedBytes;

    /** Starts at offset 0, with the fastest SHA-256 implementation on this host. */
    public Chain() {
        this(Sha256.fastest(), Sha256.initialValue(), 0);
    }

    /** @param start the chaining value after {@code startBytes} bytes */
    Chain(Sha256 sha256, byte[] start, long startBytes) {
        if (startBytes % Sha256.BLOCK_BYTES != 0) {
            throw new IllegalArgumentException("no block begins at " + startBytes);
        }
        this.sha256 = sha256;
        ByteBuffer memory = ByteBuffer.allocateDirect(Sha256.VALUE_BYTES + 2 * Sha256.BLOCK_BYTES);
        value = memory.slice(0, Sha256.VALUE_BYTES).put(start).flip();
        open = memory.slice(Sha256.VALUE_BYTES, 2 * Sha256.BLOCK_BYTES);
        hashedBytes = startBytes;
    }

    long hashedBytes() {
        return hashedBytes;
    }

    /** Hashes and consumes the remaining bytes of the buffer. */
    public void update(ByteBuffer bytes) {
        hashedBytes += bytes.remaining();
        if (open.position() > 0) {
            fillOpenBlock(bytes);
        }
        if (bytes.isDirect()) {
            compressWhole(bytes);
        } else {
            while (bytes.remaining() >= Sha256.BLOCK_BYTES) {
                compressWhole(staged(bytes));
            }
        }
        open.put(bytes);
    }

    /** Continues after a chunk that was hashed elsewhere, from {@link #value} to the chaining value in this buffer. */
    void skipChunk(ByteBuffer values, int index) {
        value.put(0, values, index, Sha256.VALUE_BYTES);
        hashedBytes += Chunk.SIZE_BYTES;
    }

    private void fillOpenBlock(ByteBuffer bytes) {
        int length = Math.min(bytes.remaining(), Sha256.BLOCK_BYTES - open.position());
        open.put(open.position(), bytes, bytes.position(), length);
        open.position(open.position() + length);
        bytes.position(bytes.position() + length);
        if (open.position() == Sha256.BLOCK_BYTES) {
            compressWhole(open.flip());
            open.clear();
        }
    }

    /** Copies whole blocks to a direct buffer, because native code cannot read the heap. */
    private static ByteBuffer staged(ByteBuffer bytes) {
        ByteBuffer staging = STAGING.get();
        int length = Math.min(bytes.remaining() / Sha256.BLOCK_BYTES * Sha256.BLOCK_BYTES, STAGING_BYTES);
        staging.clear().put(0, bytes, bytes.position(), length).limit(length);
        bytes.position(bytes.position() + length);
        return staging;
    }

    private void compressWhole(ByteBuffer bytes) {
        int blocks = bytes.remaining() / Sha256.BLOCK_BYTES;
        if (blocks > 0) {
            sha256.compress(value, bytes, 0, blocks, 1);
            bytes.position(bytes.position() + blocks * Sha256.BLOCK_BYTES);
        }
    }

    /** Returns the chaining value, which exists only at a block boundary. */
    byte[] value() {
        if (open.position() > 0) {
            throw new IllegalStateException("no chaining value after " + hashedBytes + " bytes");
        }
        byte[] copy = new byte[Sha256.VALUE_BYTES];
        value.get(0, copy);
        return copy;
    }

    /** Returns the digest of all hashed bytes, and resets the chain to offset 0 for reuse. */
    public Digest finish() {
        open.put((byte) 0x80);
        int end = open.position() <= Sha256.BLOCK_BYTES - LENGTH_BYTES ? Sha256.BLOCK_BYTES : 2 * Sha256.BLOCK_BYTES;
        while (open.position() < end - LENGTH_BYTES) {
            open.put((byte) 0);
        }
        open.putLong(hashedBytes * Byte.SIZE);
        compressWhole(open.flip());
        open.clear();
        Digest digest = Digest.ofBytes(value());
        value.put(0, Sha256.initialValue());
        hashedBytes = 0;
        return digest;
    }
}
