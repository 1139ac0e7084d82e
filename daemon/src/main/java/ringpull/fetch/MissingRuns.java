package ringpull.fetch;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.store.PartialBlob;

/**
 * A queue of the missing ranges (runs) of a partial blob. Runs that a client is waiting for come first, then those with
 * the lowest offsets, so that sequential verification can keep up. Thread-safe.
 */
final class MissingRuns {
    private final Deque<ByteRange> runs = new ArrayDeque<>();
    private final LongSupplier wanted;
    private int taken;

    /**
     * Splits the missing chunks into runs of at most {@code runBytesMax} bytes.
     *
     * @param wanted supplies the offset that is needed first
     */
    MissingRuns(PartialBlob partial, long runBytesMax, LongSupplier wanted) {
        this.wanted = wanted;
        int chunks = Chunk.count(partial.sizeBytes());
        for (int chunk = 0; chunk < chunks; chunk++) {
            if (partial.has(chunk)) {
                continue;
            }
            ByteRange range = Chunk.range(chunk, partial.sizeBytes());
            ByteRange last = runs.peekLast();
            if (last != null && last.end() == range.offset() && last.length() + range.length() <= runBytesMax) {
                runs.removeLast();
                runs.addLast(new ByteRange(last.offset(), last.length() + range.length()));
            } else {
                runs.addLast(range);
            }
        }
    }

    /**
     * Takes the next run to request. The caller must call {@link #giveBack} afterwards, even if nothing is left of the
     * run.
     */
    synchronized Optional<ByteRange> take() {
        ByteRange run = runs.peekFirst();
        if (run == null) {
            return Optional.empty();
        }
        long from = wanted.getAsLong() / Chunk.SIZE_BYTES * Chunk.SIZE_BYTES;
        if (run.offset() < from) {
            run = runs.stream().filter(r -> r.end() > from).findFirst().orElse(run);
        }
        runs.remove(run);
        if (run.offset() < from && run.end() > from) {
            runs.addFirst(new ByteRange(run.offset(), from - run.offset()));
            run = new ByteRange(from, run.end() - from);
        }
        taken++;
        return Optional.of(run);
    }

    /** Finishes a run that was taken, and requeues the parts of it that are still missing. */
    synchronized void giveBack(List<ByteRange> rest) {
        taken--;
        rest.reversed().forEach(runs::addFirst);
        notifyAll();
    }

    /** Waits while the queue is empty but other workers may still requeue a run. Returns whether a run is available. */
    synchronized boolean awaitMore() throws InterruptedException {
        while (runs.isEmpty() && taken > 0) {
            wait();
        }
        return !runs.isEmpty();
    }
}
