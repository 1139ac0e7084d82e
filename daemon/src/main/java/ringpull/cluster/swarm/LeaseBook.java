package ringpull.cluster.swarm;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Chunk;
import ringpull.core.limits.StreamCount;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;

/**
 * A home's record of which chunks the pullers have (<em>covered</em>), which are leased, and which are free.
 */
final class LeaseBook {
    /** Minimum number of remaining chunks for a lease to be worth splitting or moving. The chunks that are in flight cross the link twice. */
    private static final int DIVIDED_CHUNKS_MIN = 4;

    private static final int ORIGIN_STREAMS_MAX = SwarmLimits.STREAMS_PER_BLOB + RegistryHome.ADDED_STREAMS_PER_BLOB;

    private final ChunkBits covered;
    private final Map<Long, GrantedLease> leases = new LinkedHashMap<>();

    /** Chunks that are covered or leased. */
    private ChunkBits taken;

    /**
     * Chunks last covered by members that have left. They are not leased until other pullers have had time to report
     * them.
     */
    private ChunkBits orphans;

    /** Moving average of the time per chunk, measured on ended leases; 0 until there is a measurement. */
    private long nanosPerChunk;

    private long leasesGranted;

    /** Measures the origin streams of all pullers together. No puller can tell whether it only takes bandwidth from the others. */
    private final StreamCount originStreams;

    LeaseBook(int chunks, long nowNanos) {
        originStreams = new StreamCount(4L * Chunk.SIZE_BYTES, nowNanos);
        covered = new ChunkBits(chunks);
        taken = new ChunkBits(chunks);
        orphans = new ChunkBits(chunks);
    }

    int chunks() {
        return covered.size();
    }

    ChunkBits covered() {
        return covered;
    }

    boolean complete() {
        return covered.full();
    }

    Collection<GrantedLease> leases() {
        return leases.values();
    }

    long leasesGranted() {
        return leasesGranted;
    }

    long nanosPerChunk() {
        return nanosPerChunk;
    }

    /** Returns the pullers that have origin leases. */
    List<PullerRecord> originReaders() {
        return leases.values().stream()
                .filter(lease -> lease.kind == RunLease.Kind.ORIGIN)
                .map(lease -> lease.puller)
                .distinct()
                .toList();
    }

    /** Returns the origin streams that these pullers ask for together, and the rate of the slowest. */
    StreamDemand demand() {
        int streams = 0;
        long slowestNanos = 0;
        for (PullerRecord puller : originReaders()) {
            streams += puller.wantedStreams();
            slowestNanos =
                    Math.max(slowestNanos, puller.report.leases().demand().nanosPerChunk());
        }
        return new StreamDemand(
                Math.min(Math.min(streams, usefulStreams()), SwarmLimits.LEASES_PER_PULLER), slowestNanos);
    }

    /** Returns the origin streams that the pullers may have together. A single puller's own measurement is enough. */
    int usefulStreams() {
        return originReaders().size() > 1
                ? Math.max(SwarmLimits.STREAMS_PER_BLOB, originStreams.wanted())
                : ORIGIN_STREAMS_MAX;
    }

    long count(RunLease.Kind kind) {
        return leases.values().stream().filter(lease -> lease.kind == kind).count();
    }

    private void cover(ChunkRun run) {
        covered.setAll(run);
        taken.setAll(run);
    }

    /** Applies a puller's report: its chunks, the progress of its leases, and the leases that have ended. */
    void learn(PullerRecord puller, PullMessage.Report report, long nowNanos) {
        puller.have().forEach(this::cover);
        if (report.leases().demand().streams() > 0 || puller.isRack()) {
            measure(report, nowNanos);
        }
        for (RunLease reported : report.leases().active()) {
            GrantedLease lease = leases.get(reported.id());
            if (lease == null) {
                adopt(puller, reported, nowNanos);
            } else if (lease.puller == puller) {
                progress(lease, reported, nowNanos);
                if (lease.next == lease.end) {
                    end(lease, nowNanos); // its read may still be ending
                }
            }
        }
        for (long id : report.leases().ended()) {
            GrantedLease lease = leases.get(id);
            if (lease != null && lease.puller == puller) {
                end(lease, nowNanos);
            }
        }
    }

    private void measure(PullMessage.Report report, long nowNanos) {
        int running = (int) count(RunLease.Kind.ORIGIN);
        for (RunLease reported : report.leases().active()) {
            GrantedLease lease = leases.get(reported.id());
            if (lease != null && lease.kind == RunLease.Kind.ORIGIN) {
                if (lease.next > lease.first) { // the first chunk includes the request
                    long bytes = (long) Math.clamp(reported.next() - lease.next, 0, lease.end - lease.next)
                            * Chunk.SIZE_BYTES;
                    originStreams.received(
                            bytes, nowNanos - lease.reportedAtNanos, running, ORIGIN_STREAMS_MAX, nowNanos);
                }
                lease.reportedAtNanos = nowNanos;
            }
        }
    }

    /** Records the reported progress of a lease. */
    void progress(GrantedLease lease, RunLease reported, long nowNanos) {
        int next = Math.min(reported.next(), lease.end);
        if (next > lease.next) {
            cover(new ChunkRun(lease.next, next));
            lease.next = next;
        }
        lease.progressedAtNanos = Math.max(lease.progressedAtNanos, nowNanos - reported.stalledNanos());
    }

    /**
     * Adopts a lease that is not in this book, such as one granted by a previous home. Returns false if it has no
     * chunks left that the swarm lacks, or overlaps another lease.
     */
    boolean adopt(PullerRecord puller, RunLease reported, long nowNanos) {
        int end = Math.min(reported.end(), chunks());
        if (reported.next() >= end || covered.nextClear(reported.next()) >= end) {
            return false;
        }
        for (GrantedLease other : leases.values()) {
            if (reported.next() < other.end && other.next < end) {
                return false;
            }
        }
        GrantedLease lease = new GrantedLease(reported.id(), puller, reported.kind(), reported.first(), end, nowNanos);
        lease.next = reported.first();
        add(lease);
        progress(lease, reported, nowNanos);
        return true;
    }

    private void add(GrantedLease lease) {
        leasesGranted++;
        leases.put(lease.id, lease);
        lease.puller.leases.put(lease.id, lease);
        lease.puller.leaseBegan(lease);
        taken.setAll(new ChunkRun(lease.first, lease.end));
    }

    /** Returns how many chunks of the given set (null for all) are neither covered nor leased. */
    int free(@Nullable ChunkBits of) {
        if (of == null) {
            return chunks() - taken.count();
        }
        int free = 0;
        for (int at = of.nextWithout(taken, 0); at >= 0; at = of.nextWithout(taken, at + 1)) {
            free++;
        }
        return free;
    }

    /**
     * Leases the next free run.
     *
     * @param of the chunks that may be leased; null for all
     * @param chunksMax the length of the lease, if so many consecutive chunks are free
     */
    @Nullable
    GrantedLease grant(
            PullerRecord puller, RunLease.Kind kind, @Nullable ChunkBits of, int chunksMax, long id, long nowNanos) {
        int first = nextFree(of, 0);
        if (first < 0) {
            return null;
        }
        int endMax = first + chunksMax;
        int end = first + 1;
        while (end < endMax && nextFree(of, end) == end) {
            end++;
        }
        GrantedLease lease = new GrantedLease(id, puller, kind, first, end, nowNanos);
        add(lease);
        return lease;
    }

    /** Returns the next chunk of the set (null for all) that can be leased, or -1. */
    int nextFree(@Nullable ChunkBits of, int from) {
        int at = from;
        while (at < chunks()) {
            at = of == null ? taken.nextClear(at) : of.nextWithout(taken, at);
            if (at < 0 || at >= chunks()) {
                return -1;
            }
            if (!orphans.get(at)) {
                return at;
            }
            at = orphans.nextClear(at);
        }
        return -1;
    }

    /**
     * Splits the slow lease with the most chunks left and gives its second half to the puller. Returns null if no lease
     * qualifies.
     */
    @Nullable
    GrantedLease divide(PullerRecord puller, RunLease.Kind kind, long id, long nowNanos, Timeouts timeouts) {
        GrantedLease slowest = null;
        for (GrantedLease g : leases.values()) {
            long chunkNanos = chunkNanos(g, nowNanos, timeouts);
            int left = g.end - g.next;

            // Before any lease has ended, only a second reader can show whether the first is slow.
            boolean isSlower = nanosPerChunk > 0
                    ? chunkNanos > 3 * nanosPerChunk
                    : left * chunkNanos > longNanos(timeouts) / 4 && puller.leases.isEmpty();
            boolean slow = (isSlower && left >= DIVIDED_CHUNKS_MIN)
                    || (takesLong(g, nowNanos, timeouts) && left > 1 && puller.leases.isEmpty());
            if (g.kind == kind
                    && g.puller != puller
                    && slow
                    && (slowest == null || left > slowest.end - slowest.next)) {
                slowest = g;
            }
        }
        if (slowest == null) {
            return null;
        }
        int middle = slowest.next + (slowest.end - slowest.next) / 2;
        GrantedLease half = new GrantedLease(id, puller, kind, middle, slowest.end, nowNanos);
        slowest.end = middle;
        add(half);
        return half;
    }

    /**
     * Returns a cross-rack lease to take away for a puller, from one that has at least two more. The first member of a rack gets all its
     * leases. It would have to upload all those chunks, and if it is slow, the others never get far enough ahead for that to show.
     */
    @Nullable
    GrantedLease surplusAcrossRacks(PullerRecord puller, ChunkBits inOtherRacks) {
        return leases.values().stream()
                .filter(lease -> lease.kind == RunLease.Kind.CROSS_RACK
                        && lease.end - lease.next >= DIVIDED_CHUNKS_MIN
                        && inOtherRacks.get(lease.next)
                        && lease.puller.leases.size() > puller.leases.size() + 1)
                .max(Comparator.comparingInt(lease -> lease.next))
                .orElse(null);
    }

    /** Returns whether the rest of a lease takes so long that a new request costs little in comparison. */
    private static boolean takesLong(GrantedLease lease, long nowNanos, Timeouts timeouts) {
        return (lease.end - lease.next) * chunkNanos(lease, nowNanos, timeouts) > longNanos(timeouts);
    }

    /** The reported progress can be one interval old, or more under load. Chunks that were read since then would be read twice. */
    private static long chunkNanos(GrantedLease lease, long nowNanos, Timeouts timeouts) {
        return (nowNanos - lease.grantedAtNanos - timeouts.nanos(Wait.SLOW_READ) / 2) / (lease.next - lease.first + 1);
    }

    private static long longNanos(Timeouts timeouts) {
        return 4
                * timeouts.fixed().nanos(Wait.SLOW_READ)
                * timeouts.congestion().slowdown();
    }

    /** Shortens a lease to at most this many further chunks, and frees the others. */
    void shorten(GrantedLease lease, int chunks) {
        if (lease.end - lease.next > chunks) {
            lease.end = lease.next + chunks;
            recountTaken();
        }
    }

    /** Ends a lease and frees the chunks that it did not deliver. */
    void end(GrantedLease lease, long nowNanos) {
        if (leases.remove(lease.id) == null) {
            return;
        }
        lease.puller.leases.remove(lease.id);
        lease.next = Math.max(lease.next, Math.min(lease.end, covered.nextClear(lease.next)));
        int downloaded = lease.next - lease.first;
        lease.puller.leaseEnded(lease, nowNanos);
        if (downloaded > 0) {
            long tookNanos = (nowNanos - lease.grantedAtNanos) / downloaded;
            nanosPerChunk = nanosPerChunk == 0 ? tookNanos : (3 * nanosPerChunk + tookNanos) / 4;
        }
        if (lease.next < lease.end) {
            recountTaken();
        }
    }

    /**
     * Shortens origin leases so that they contain only chunks in {@code leased}, and cross-rack leases so that they contain none.
     *
     * @return the pullers whose leases were shortened
     */
    List<PullerRecord> trim(ChunkBits leased, long nowNanos) {
        List<PullerRecord> shortened = new ArrayList<>();
        for (GrantedLease g : List.copyOf(leases.values())) {
            int end = g.next;
            while (end < g.end && leased.get(end) == (g.kind == RunLease.Kind.ORIGIN)) {
                end++;
            }
            if (end < g.end) {
                shortened.add(g.puller);
                g.end = end;
                if (end == g.next) {
                    end(g, nowNanos);
                }
                recountTaken();
            }
        }
        return shortened;
    }

    /** Returns whether a lease has received data. Its puller's timer starts when the grant arrives, which is no progress. */
    boolean isAdvancing(Timeouts timeouts) {
        return leases.values().stream()
                .anyMatch(lease -> lease.progressedAtNanos - lease.grantedAtNanos > timeouts.nanos(Wait.GRANT));
    }

    List<GrantedLease> stalled(long nowNanos, Timeouts timeouts) {
        List<GrantedLease> stalled = new ArrayList<>();
        for (GrantedLease g : leases.values()) {
            if (nowNanos - g.progressedAtNanos
                    > (g.kind == RunLease.Kind.CROSS_RACK
                            ? timeouts.nanos(Wait.CROSS_RACK_STALL)
                            : timeouts.nanos(Wait.LEASE_STALL))) {
                stalled.add(g);
            }
        }
        return stalled;
    }

    private void recountTaken() {
        ChunkBits counted = new ChunkBits(chunks());
        counted.addAll(covered);
        for (GrantedLease g : leases.values()) {
            counted.setAll(new ChunkRun(g.first, g.end));
        }
        taken = counted;
    }

    /**
     * Recomputes the covered chunks after members have left. Chunks that no remaining puller reports are orphans until
     * {@link #freeOrphans} is called.
     */
    void recount(Collection<PullerRecord> pullers) {
        ChunkBits had = new ChunkBits(chunks());
        had.addAll(covered);
        had.addAll(orphans);
        covered.clearAll();
        pullers.forEach(puller -> puller.have().forEach(covered::setAll));
        for (GrantedLease g : leases.values()) {
            if (g.next > g.first) {
                covered.setAll(new ChunkRun(g.first, g.next));
            }
        }
        recountTaken();
        had.removeAll(covered);
        orphans = had;
    }

    /** Returns the runs that were covered before and that no puller has reported since. */
    List<ChunkRun> orphans() {
        if (orphans.count() == 0) {
            return List.of();
        }
        ChunkBits left = new ChunkBits(chunks());
        left.addAll(orphans);
        left.removeAll(covered);
        return left.longestRuns(SwarmLimits.RUNS_PER_REPORT, List.of());
    }

    /** Makes the orphans available for leasing, after no puller has reported them in time. */
    void freeOrphans() {
        orphans = new ChunkBits(chunks());
    }
}
