package ringpull.core.blob;

import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;
import ringpull.core.hash.Sha256;

/**
 * Verifies a blob against a ladder. A chunk <em>matches</em> if hashing it from the rung before it yields the rung
 * after it or, for the last chunk, the digest. Any number of platform threads can check chunks in any order, each
 * thread several at a time.
 *
 * <p>Once every chunk has matched, the exact SHA-256 of the whole blob has been computed. Until then, a matching chunk
 * is only as trustworthy as the ladder's author.
 */
public final class LadderVerification {
    /** The number of chunks that one thread hashes in parallel. */
    public static final int LANES = 16;

    /** Bytes hashed per lane and step, chosen so that all lanes together fit in a core's L2 cache. */
    private static final int STEP_BYTES = 32 << 10;

    private static final ThreadLocal<Lanes> MEMORY = ThreadLocal.withInitial(Lanes::new);

    /** Per-thread hash buffers. */
    private static final class Lanes {
        private final ByteBuffer data = ByteBuffer.allocateDirect(LANES * STEP_BYTES);
        private final ByteBuffer values = ByteBuffer.allocateDirect(LANES * Sha256.VALUE_BYTES);
    }

    private final Digest digest;
    private final Ladder ladder;
    private final Sha256 sha256;
    private final int chunks;
    private final BitSet verified = new BitSet();

    public LadderVerification(Digest digest, Ladder ladder) {
        this(digest, ladder, Sha256.fastest());
    }

    /** Resumes verification. The chunks in {@code matched} have already matched, and are not hashed again. */
    public LadderVerification(Digest digest, Ladder ladder, BitSet matched) {
        this(digest, ladder);
        verified.or(matched);
        verified.clear(chunks, Math.max(chunks, verified.length()));
    }

    /** Uses the given SHA-256 implementation instead of the fastest one. */
    public LadderVerification(Digest digest, Ladder ladder, Sha256 sha256) {
        this.digest = digest;
        this.ladder = ladder;
        this.sha256 = sha256;
        // An empty blob still has one link: from the initial value to the digest.
        this.chunks = Math.max(1, Chunk.count(ladder.sizeBytes()));
    }

    public Ladder ladder() {
        return ladder;
    }

    /** The total number of links: one per chunk, and at least one. */
    public int links() {
        return chunks;
    }

    /**
     * Reads the wanted chunks from the file and checks them against the ladder.
     *
     * @return the chunks that do not match, which means that either the chunk or the ladder is wrong
     * @throws IOException if the file cannot be read or ends early; no result is recorded for any of the chunks
     */
    public BitSet check(BlobFile file, BitSet wanted) throws IOException {
        if (wanted.length() > chunks) {
            throw new IllegalArgumentException("chunk " + (wanted.length() - 1) + " of " + chunks);
        }
        BitSet matched = new BitSet();
        int[] group = new int[LANES];
        int lanes = 0;
        for (int chunk = wanted.nextSetBit(0); chunk >= 0; chunk = wanted.nextSetBit(chunk + 1)) {
            if (chunk == chunks - 1) {
                matched.set(chunk, lastMatches(file));
            } else {
                group[lanes++] = chunk;
            }
            if (lanes == LANES) {
                checkSideBySide(file, group, matched);
                lanes = 0;
            }
        }
        if (lanes > 0) {
            checkSideBySide(file, Arrays.copyOf(group, lanes), matched);
        }
        synchronized (this) {
            verified.or(matched);
        }
        BitSet failed = (BitSet) wanted.clone();
        failed.andNot(matched);
        return failed;
    }

    private void checkSideBySide(BlobFile file, int[] group, BitSet matched) throws IOException {
        List<byte[]> ends = hashSideBySide(sha256, file, group, ladder::rung);
        for (int lane = 0; lane < group.length; lane++) {
            matched.set(group[lane], ladder.isRung(group[lane] + 1, ByteBuffer.wrap(ends.get(lane))));
        }
    }

    /** Hashes up to {@link #LANES} whole chunks, each from the rung before it, and returns the rungs after them. */
    static List<byte[]> hashSideBySide(Sha256 sha256, BlobFile file, int[] group, IntFunction<byte[]> rungBefore)
            throws IOException {
        Lanes memory = MEMORY.get();
        ByteBuffer values = memory.values.clear();
        for (int chunk : group) {
            values.put(rungBefore.apply(chunk));
        }
        values.flip();
        for (int step = 0; step < Chunk.SIZE_BYTES; step += STEP_BYTES) {
            ByteBuffer data = memory.data.clear();
            for (int chunk : group) {
                data.limit(data.position() + STEP_BYTES);
                read(file, (long) chunk * Chunk.SIZE_BYTES + step, data);
            }
            sha256.compress(values, data.flip(), STEP_BYTES, STEP_BYTES / Sha256.BLOCK_BYTES, group.length);
        }
        return Rungs.split(values);
    }

    /** Checks the last chunk, which may be shorter and is followed by SHA-256's padding. */
    private boolean lastMatches(BlobFile file) throws IOException {
        ByteBuffer data = MEMORY.get().data;
        long offset = (long) (chunks - 1) * Chunk.SIZE_BYTES;
        Link link = new Link(chunks - 1);
        while (offset < ladder.sizeBytes()) {
            data.clear().limit((int) Math.min(STEP_BYTES, ladder.sizeBytes() - offset));
            read(file, offset, data);
            offset += data.position();
            link.update(data.flip());
        }
        return link.matches();
    }

    /** Whether these bytes match the ladder as the given chunk. */
    public boolean holds(int chunk, ByteBuffer bytes) {
        if (chunk < 0 || chunk >= chunks) {
            return false;
        }
        Link link = new Link(chunk);
        link.update(bytes.duplicate());
        return link.matches();
    }

    /** Starts to check a chunk piece by piece, as it is received. */
    public Link link(int chunk) {
        return new Link(chunk);
    }

    /** The check of one chunk. */
    public final class Link {
        private final int chunk;
        private @Nullable Chain chain;
        private boolean matches;

        private Link(int chunk) {
            this.chunk = chunk;
            chain = new Chain(sha256, ladder.rung(chunk), (long) chunk * Chunk.SIZE_BYTES);
        }

        /** Hashes and consumes the next bytes of the chunk. */
        public synchronized void update(ByteBuffer bytes) {
            running().update(bytes);
        }

        /** Queues the whole chunk, like {@link HashLanes#add}. */
        public HashLanes.Lane addTo(HashLanes lanes, ByteBuffer bytes) {
            return lanes.add(running(), bytes);
        }

        private synchronized Chain running() {
            return Objects.requireNonNull(chain, "the check has ended");
        }

        /**
         * Ends the check, and returns whether the bytes are a whole chunk that matches. For the last chunk the result does
         * not depend on trusting the ladder: it is infeasible to find another rung and other bytes that yield the digest,
         * and the hash also covers the blob's size.
         */
        public synchronized boolean matches() {
            Chain done = chain;
            chain = null;
            if (done != null && done.hashedBytes() == Math.min(ladder.sizeBytes(), (chunk + 1L) * Chunk.SIZE_BYTES)) {
                matches = chunk == chunks - 1
                        ? done.finish().equals(digest.content())
                        : ladder.isRung(chunk + 1, ByteBuffer.wrap(done.value()));
            }
            return matches;
        }

        /** Records the chunk as matched, if it matches. The caller guarantees that the file has the hashed bytes. */
        public void record() {
            if (matches()) {
                synchronized (LadderVerification.this) {
                    verified.set(chunk);
                }
            }
        }
    }

    private static void read(BlobFile file, long offset, ByteBuffer into) throws IOException {
        long at = offset;
        while (into.hasRemaining()) {
            int read = file.channel().read(into, at);
            if (read < 0) {
                throw new EOFException("the file of " + file.digest() + " ends at byte " + at);
            }
            at += read;
        }
    }

    /**
     * Marks leading chunks as matched without hashing them again, as far as these locally computed rungs equal the
     * ladder's.
     */
    public synchronized void accept(Rungs front) {
        int count = Math.min(front.count(), chunks - 1);
        for (int chunk = 0;
                chunk < count && ladder.isRung(chunk + 1, ByteBuffer.wrap(front.rung(chunk + 1)));
                chunk++) {
            verified.set(chunk);
        }
    }

    /**
     * Appends the rungs of the contiguous prefix of matched chunks to {@code front}. These rungs were computed locally,
     * so they do not depend on trusting the ladder's author.
     */
    public synchronized void extend(Rungs front) {
        int chunk = front.count();
        while (chunk < chunks - 1 && verified.nextClearBit(0) > chunk) {
            chunk++;
            front.add(chunk, ladder.rung(chunk));
        }
    }

    /** The chunks that have not matched yet. */
    public synchronized BitSet unverified() {
        BitSet left = new BitSet();
        left.set(0, chunks);
        left.andNot(verified);
        return left;
    }

    /** The chunks that have matched. */
    public synchronized BitSet matched() {
        return (BitSet) verified.clone();
    }

    /** The number of chunks that have matched. */
    public synchronized int verifiedLinks() {
        return verified.cardinality();
    }

    /** Whether this chunk has matched. */
    public synchronized boolean isVerified(int chunk) {
        return verified.get(chunk);
    }

    /**
     * Completes the verification.
     *
     * @throws IllegalStateException unless every chunk has matched
     */
    public VerifiedBlob finish() {
        if (verifiedLinks() != chunks) {
            throw new IllegalStateException(
                    verifiedLinks() + " of " + chunks + " links of " + digest + " are verified");
        }
        return new VerifiedBlob(digest, ladder);
    }
}
