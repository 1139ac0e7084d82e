package ringpull.blob;

import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;
import ringpull.hash.Sha256;

/**
 * Proves a blob by hashing its bytes in order, and makes its {@link Ladder} on the way. Used by one thread at a time, a
 * platform thread.
 */
public final class Proof {
    /** Null: whatever the bytes turn out to be. */
    private final @Nullable Digest expected;

    private final Chain chain;
    private final Rungs rungs;

    public Proof(Digest expected) {
        this(expected, new Rungs());
    }

    /** Goes on behind the chunks that these rungs are of. It adds to them. */
    public Proof(Digest expected, Rungs rungs) {
        this(expected, rungs, Sha256.fastest());
    }

    /** Of bytes that nobody has named yet: {@link #name} does. */
    public static Proof unnamed() {
        return unnamed(new Rungs());
    }

    /** The same, continuing after the chunks that these rungs cover. */
    public static Proof unnamed(Rungs rungs) {
        return new Proof(Sha256.fastest(), null, rungs);
    }

    /** With this code, and no other. */
    public Proof(Digest expected, Rungs rungs, Sha256 sha256) {
        this(sha256, expected, rungs);
    }

    private Proof(Sha256 sha256, @Nullable Digest expected, Rungs rungs) {
        this.expected = expected;
        this.rungs = rungs;
        this.chain = new Chain(sha256, rungs.rung(rungs.count()), (long) rungs.count() * Chunk.SIZE_BYTES);
    }

    /**
     * Proves a whole blob, which is what remains in a buffer; the buffer stays as it is.
     *
     * @throws ProofFailed if the bytes are not the blob
     */
    public static ProvenBlob of(Digest expected, ByteBuffer bytes) throws ProofFailed {
        Proof proof = new Proof(expected);
        proof.update(bytes.duplicate());
        return proof.finish();
    }

    /** Hashes what remains in the buffer, and consumes it. */
    public void update(ByteBuffer bytes) {
        int end = bytes.limit();
        while (bytes.hasRemaining()) {
            long toRung = Chunk.SIZE_BYTES - chain.hashedBytes() % Chunk.SIZE_BYTES;
            bytes.limit((int) Math.min(end, bytes.position() + toRung));
            chain.update(bytes);
            bytes.limit(end);
            if (chain.hashedBytes() % Chunk.SIZE_BYTES == 0) {
                rungs.add((int) (chain.hashedBytes() / Chunk.SIZE_BYTES), chain.value());
            }
        }
    }

    /** How many bytes were hashed so far; the next {@link #update} takes the byte at this offset. */
    public long hashedBytes() {
        return chain.hashedBytes();
    }

    /**
     * Ends the proof.
     *
     * @throws ProofFailed if the bytes are not the blob
     */
    public ProvenBlob finish() throws ProofFailed {
        ProvenBlob actual = name();
        if (expected == null) {
            return actual;
        }
        if (!actual.digest().equals(expected.content())) {
            throw new ProofFailed(expected, actual.digest(), actual.sizeBytes());
        }
        return new ProvenBlob(expected, actual.ladder());
    }

    /** Ends the hashing; the bytes are the blob of their own digest. */
    public ProvenBlob name() {
        long sizeBytes = chain.hashedBytes();
        return new ProvenBlob(chain.finish(), rungs.ladder(sizeBytes));
    }
}
