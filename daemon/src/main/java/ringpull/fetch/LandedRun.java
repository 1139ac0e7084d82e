package ringpull.fetch;

import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.fetch.verify.LadderVerifier;
import ringpull.store.PartialBlob;

/**
 * A requested range of which the first {@code landedBytes} were written. Decides which of its chunks become present.
 */
record LandedRun(PartialBlob partial, ByteRange run, long landedBytes) {
    /** Notified of a chunk that does not match the ladder. */
    interface Contradiction {
        void found(LadderVerifier links, int chunk);
    }

    /** Tries to repair a chunk that does not match the ladder. */
    interface Mending {
        boolean repaired(LadderVerifier links, int chunk) throws IOException, InterruptedException;
    }

    /**
     * Marks chunks as present: those that match the ladder or, without a trusted ladder, all that arrived completely.
     *
     * @param links the ladder check; if it is null or no longer trusted, the chunks are verified later
     * @return the ranges of the run that are still missing
     */
    List<ByteRange> take(@Nullable LadderVerifier links, Mending mending, Contradiction contradiction)
            throws IOException, InterruptedException {
        int first = Chunk.count(run.offset());
        long landedEnd = run.offset() + landedBytes;
        // An incomplete chunk is not marked present, and is requested again.
        int end = landedEnd == partial.sizeBytes() ? Chunk.count(landedEnd) : (int) (landedEnd / Chunk.SIZE_BYTES);
        BitSet taken = new BitSet();
        if (first < end) {
            taken.set(first, end);
        }
        if (links != null && links.credible() && !taken.isEmpty()) {
            BitSet failed = links.check(taken);
            for (int chunk = failed.nextSetBit(0); chunk >= 0; chunk = failed.nextSetBit(chunk + 1)) {
                if (mending.repaired(links, chunk)) {
                    failed.clear(chunk);
                }
            }
            failed.stream().forEach(chunk -> contradiction.found(links, chunk));
            if (links.credible()) {
                taken.andNot(failed);
            }
        }
        List<ByteRange> absent = new ArrayList<>();
        int runEnd = Chunk.count(run.end());
        for (int chunk = first; chunk < runEnd; ) {
            boolean present = taken.get(chunk);
            int next = Math.min(runEnd, present ? taken.nextClearBit(chunk) : nextTaken(taken, chunk, runEnd));
            ByteRange part = range(chunk, next);
            if (present) {
                partial.received(part);
            } else {
                absent.add(part);
            }
            chunk = next;
        }
        if (links != null) {
            links.extendFront();
            links.release(taken);
        }
        return absent;
    }

    private static int nextTaken(BitSet taken, int from, int end) {
        int next = taken.nextSetBit(from);
        return next < 0 ? end : next;
    }

    private ByteRange range(int chunk, int end) {
        long offset = (long) chunk * Chunk.SIZE_BYTES;
        return new ByteRange(offset, Math.min((long) end * Chunk.SIZE_BYTES, run.end()) - offset);
    }
}
