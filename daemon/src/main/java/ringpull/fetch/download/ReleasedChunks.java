package ringpull.fetch.download;

import java.util.BitSet;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;

/**
 * Tracks which chunks of a blob are released, that is, may be sent to clients. The last chunk is withheld until it is
 * verified. The set only grows, until verification fails. Thread-safe.
 */
final class ReleasedChunks {
    private final long sizeBytes;
    private final boolean early;
    private final BitSet chunks = new BitSet();
    private boolean all;
    private boolean handedOff;
    private boolean refuted;

    /** @param early whether chunks may be released before the whole blob is verified */
    ReleasedChunks(long sizeBytes, boolean early) {
        this.sizeBytes = sizeBytes;
        this.early = early;
    }

    long sizeBytes() {
        return sizeBytes;
    }

    /** Releases the chunks that this range covers completely. */
    void add(ByteRange covered) {
        int first = Chunk.count(covered.offset());
        BitSet run = new BitSet();
        run.set(first, Math.max(first, (int) (covered.end() / Chunk.SIZE_BYTES)));
        add(run);
    }

    synchronized void add(BitSet more) {
        if (early && !refuted) {
            chunks.or(more);
            int last = Math.max(0, Chunk.count(sizeBytes) - 1);
            chunks.clear(last, Math.max(last, chunks.length()));
        }
    }

    /** Releases chunks that match a ladder which this node verified earlier. This may include the last chunk. */
    synchronized void addVerified(BitSet more) {
        if (!refuted) {
            chunks.or(more);
        }
    }

    /** Releases everything, because the whole blob is verified. */
    synchronized void addAll() {
        all = true;
    }

    synchronized boolean isWhole() {
        return all;
    }

    synchronized boolean isEmpty() {
        return !all && chunks.isEmpty();
    }

    /**
     * The end of the contiguous released bytes that start at this offset; the offset itself if that byte is not
     * released.
     */
    synchronized long end(long offset) {
        if (all) {
            return Math.max(offset, sizeBytes);
        }
        if (offset >= sizeBytes) {
            return offset;
        }
        int next = chunks.nextClearBit((int) (offset / Chunk.SIZE_BYTES));
        return Math.max(offset, Math.min(sizeBytes, (long) next * Chunk.SIZE_BYTES));
    }

    /**
     * Records that bytes are about to be sent. Returns false, and they must not be sent, if verification has failed
     * meanwhile.
     */
    synchronized boolean handOff() {
        if (all) {
            return true; // the blob is verified, so earlier failures do not matter
        }
        handedOff |= !refuted;
        return !refuted;
    }

    synchronized boolean isHandedOff() {
        return handedOff;
    }

    /** Records a digest mismatch: withdraws all chunks, and releases no more until the whole blob is verified. */
    synchronized void refute() {
        refuted = true;
        chunks.clear();
    }
}
