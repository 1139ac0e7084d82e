package ringpull.fetch.range;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;

/**
 * The ranges of one blob that are cached in memory or being read, for clients that need only parts of it. Thread-safe.
 */
public final class RangeCache {
    /** Keyed by start offset. Runs do not overlap. */
    private final NavigableMap<Long, Run> runs = new TreeMap<>();

    /** The completed runs, oldest first. */
    private final Deque<Run> here = new ArrayDeque<>();

    private OptionalLong size = OptionalLong.empty();
    private long askedBytes;
    private long relayedBytes;
    private long heldBytes;
    private volatile boolean unverified;
    private volatile OfferedLadders claims = OfferedLadders.NONE;

    /**
     * The blob's size, once it is confirmed by the origin, a manifest or a checked chunk. A size that a member merely
     * announces is not recorded.
     */
    synchronized OptionalLong size() {
        return size;
    }

    synchronized void sizeIs(long bytes) {
        size = OptionalLong.of(bytes);
    }

    /** Records that the origin is not authenticated, so its bytes can be verified only as part of the whole blob. */
    public void markOriginUnauthenticated() {
        unverified = true;
    }

    boolean isOriginUnauthenticated() {
        return unverified;
    }

    /** The ladders that holders sent for the blob. */
    OfferedLadders claims() {
        return claims;
    }

    void claims(OfferedLadders received) {
        claims = received;
    }

    /** Returns the bytes of a range if all of them are in memory. */
    synchronized Optional<List<ByteBuffer>> take(ByteRange range) {
        List<ByteBuffer> bytes = new ArrayList<>();
        long at = range.offset();
        while (at < range.end()) {
            Run run = at(at);
            if (run == null || !run.isHere()) {
                return Optional.empty();
            }
            bytes.add(run.part(range));
            at = run.range().end();
        }
        return Optional.of(bytes);
    }

    private @Nullable Run at(long offset) {
        Map.Entry<Long, Run> before = runs.floorEntry(offset);
        return before != null && before.getValue().range().end() > offset ? before.getValue() : null;
    }

    /** Counts bytes that went to a client without being cached. */
    public synchronized void relayed(long bytes) {
        relayedBytes += bytes;
    }

    /** Like {@link #isMostlyAsked}, with the relayed bytes. Those do not make a small range wait for a download. */
    synchronized boolean isMostlyRelayed(ByteRange range, long sizeBytes) {
        return 2 * (askedBytes + relayedBytes + range.length()) > sizeBytes;
    }

    /** Whether clients have requested more than half of the blob, counting this range. */
    synchronized boolean isMostlyAsked(ByteRange range, long sizeBytes) {
        return 2 * (askedBytes + range.length()) > sizeBytes;
    }

    /**
     * Returns the consecutive runs that cover this range, creating those that are missing.
     *
     * @param byNeighbours whether a chunk can be read from members and verified; if so, a new run extends over the
     *     whole gap within that chunk, not only over the requested bytes
     * @param begun receives the new runs, which the caller must read
     */
    synchronized List<Run> cover(ByteRange range, long sizeBytes, IntPredicate byNeighbours, List<Run> begun) {
        List<Run> cover = new ArrayList<>();
        long at = range.offset();
        while (at < range.end()) {
            Run run = at(at);
            if (run == null) {
                run = absent(at, range.end(), sizeBytes, byNeighbours);
                runs.put(run.range().offset(), run);
                askedBytes += Math.min(run.range().end(), range.end()) - at;
                begun.add(run);
            }
            cover.add(run);
            at = run.range().end();
        }
        return cover;
    }

    /** Creates a run for an offset that no existing run covers. */
    private Run absent(long at, long wantedEnd, long sizeBytes, IntPredicate byNeighbours) {
        Long next = runs.higherKey(at);
        long free = next == null ? sizeBytes : next;
        int chunk = (int) (at / Chunk.SIZE_BYTES);
        long chunkEnd = (chunk + 1L) * Chunk.SIZE_BYTES;
        if (byNeighbours.test(chunk)) {
            Map.Entry<Long, Run> before = runs.lowerEntry(at);
            long held = before == null ? 0 : before.getValue().range().end();
            long from = Math.max(held, (long) chunk * Chunk.SIZE_BYTES);
            return new Run(new ByteRange(from, Math.min(free, chunkEnd) - from), true);
        }
        long end = Math.min(free, wantedEnd);
        while (chunkEnd < end && !byNeighbours.test((int) (chunkEnd / Chunk.SIZE_BYTES))) {
            chunkEnd += Chunk.SIZE_BYTES;
        }
        return new Run(new ByteRange(at, Math.min(end, chunkEnd) - at), false);
    }

    synchronized void arrived(Run run, byte[] bytes) {
        heldBytes += bytes.length;
        here.add(run);
        run.arrived(bytes);
    }

    /** Removes a run that no source delivered, so that the next request retries it. */
    synchronized void failed(Run run) {
        runs.remove(run.range().offset(), run);
        run.failed();
    }

    synchronized long heldBytes() {
        return heldBytes;
    }

    /**
     * Evicts the oldest runs until at least {@code bytes} bytes are freed or none are left, and returns the number
     * freed. Buffers that were already handed out stay valid.
     */
    synchronized long drop(long bytes) {
        long before = heldBytes;
        while (before - heldBytes < bytes && !here.isEmpty()) {
            Run oldest = here.remove();
            runs.remove(oldest.range().offset(), oldest);
            heldBytes -= oldest.heldBytes();
        }
        return before - heldBytes;
    }
}
