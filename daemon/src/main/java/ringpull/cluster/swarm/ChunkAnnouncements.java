package ringpull.cluster.swarm;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.IntPredicate;

/** Collects the chunks of a blob that the neighbours do not know of yet, and decides when to announce them. */
final class ChunkAnnouncements {
    /** Number of new chunks that triggers an immediate announcement, unless the blob is large. */
    private static final int UNANNOUNCED_MAX = 64;

    /**
     * Target number of announcements per pull, whatever the blob's size. A chunk waits for one at each hop, and there are
     * more hops in a large mesh.
     */
    private static final int IN_SMALL_MESH = 40;

    private static final int IN_LARGE_MESH = 130;

    /** A large mesh announces a blob of fewer chunks as often as it may, because each hop is a larger part of its pull. */
    private static final int LARGE_BLOB_CHUNKS = 2_048;

    /** Near the beginning and the end, the interval is at most the time to that point divided by this number. */
    private static final int RAMP = 8;

    private static final int INTERVALS_WITHOUT_NEWS = 5;

    /** The shortest interval is the time in which so many chunks arrive, if that is below the following time. */
    private static final double INTERVAL_MIN_CHUNKS = 16;

    private static final long INTERVAL_MIN_NANOS = 20 * SwarmLimits.MILLIS;
    private static final long INTERVAL_MAX_NANOS = SwarmLimits.SECONDS;

    /** The longest interval without news. It does not apply beside other racks, which read only some of the copies. */
    private static final long WITHOUT_NEWS_MAX_NANOS = 3 * SwarmLimits.SECONDS;

    /** The longest time that a chunk waits to be ready, so that a stalled read hides no chunk. */
    private static final long WAIT_MAX_NANOS = 250 * SwarmLimits.MILLIS;

    private final SwarmContext context;
    private final Mesh mesh;
    private final ChunkBits here;
    private final RecentRate rate;
    private final long begunAtNanos;
    private final List<Added> unannounced = new ArrayList<>();
    private long announcedAtNanos;
    private int addedSinceThen;

    /** Whether an unannounced chunk is one that no neighbour has. */
    private boolean hasNews;

    private boolean hadNews;

    private record Added(int chunk, long atNanos) {}

    ChunkAnnouncements(SwarmContext context, Mesh mesh, ChunkBits here, RecentRate rate) {
        this.context = context;
        this.mesh = mesh;
        this.here = here;
        this.rate = rate;
        begunAtNanos = context.nowNanos();
    }

    void add(int chunk) {
        unannounced.add(new Added(chunk, context.nowNanos()));
        addedSinceThen++;
        hasNews |= mesh.copies(chunk) == 0;
        hadNews |= hasNews;
    }

    void clear() {
        unannounced.clear();
        addedSinceThen = 0;
        hasNews = false;
    }

    boolean isDue() {
        if (unannounced.isEmpty()) {
            return false;
        }
        // In a small mesh, all neighbours can get a chunk from the first that has it, so other copies can wait. They
        // are all that this node has to offer until it has had a new chunk of its own.
        int intervals = mesh.isSmall() && hadNews && !hasNews ? INTERVALS_WITHOUT_NEWS : 1;
        long maxNanos = mesh.spansRacks() ? INTERVAL_MAX_NANOS : WITHOUT_NEWS_MAX_NANOS;
        return addedSinceThen >= Math.max(UNANNOUNCED_MAX, here.size() / IN_LARGE_MESH)
                || context.nowNanos() - announcedAtNanos >= Math.min(intervals * intervalNanos(), maxNanos);
    }

    /** Returns the interval between announcements. It grows with the estimated duration of the pull, to save messages. */
    private long intervalNanos() {
        if (!mesh.isSmall() && here.size() < LARGE_BLOB_CHUNKS) {
            return intervalMinNanos();
        }
        long soFarNanos = context.nowNanos() - begunAtNanos;
        long wholePullNanos = (long) ((double) soFarNanos * here.size() / Math.max(1, here.count()));
        int announcements = mesh.isSmall() ? IN_SMALL_MESH : IN_LARGE_MESH;
        return Math.clamp(
                Math.min(wholePullNanos / announcements, Math.min(soFarNanos, wholePullNanos - soFarNanos) / RAMP),
                intervalMinNanos(),
                INTERVAL_MAX_NANOS);
    }

    long intervalMinNanos() {
        return (long) Math.min(
                (double) context.paced(INTERVAL_MIN_NANOS),
                INTERVAL_MIN_CHUNKS * SwarmLimits.SECONDS / rate.perSecond(context.nowNanos()));
    }

    /** Removes and returns the chunks that are ready. The others stay for the next announcement. */
    List<ChunkRun> take(IntPredicate isReady) {
        ChunkBits ready = new ChunkBits(here.size());
        for (Added added : unannounced) {
            if (context.nowNanos() - added.atNanos >= WAIT_MAX_NANOS || isReady.test(added.chunk)) {
                ready.set(added.chunk);
            }
        }
        unannounced.removeIf(added -> ready.get(added.chunk));
        announcedAtNanos = context.nowNanos();
        addedSinceThen = 0;
        hasNews = hasNews && unannounced.stream().anyMatch(added -> mesh.copies(added.chunk) == 0);
        return ready.runs();
    }

    /** Returns the runs to announce to a neighbour now. Those that it has already only show that this node is active, so they can wait. */
    List<ChunkRun> dueFor(Neighbour neighbour, List<ChunkRun> runs) {
        neighbour.unannounced.addAll(runs);
        if (!here.full()
                && context.nowNanos() - neighbour.announcedAtNanos < context.paced(INTERVAL_MAX_NANOS)
                && runs.stream().allMatch(run -> neighbour.has.nextClear(run.first()) >= run.end())) {
            return List.of();
        }
        neighbour.unannounced.sort(Comparator.comparingInt(ChunkRun::first));
        List<ChunkRun> due = List.copyOf(neighbour.unannounced);
        neighbour.unannounced.clear();
        neighbour.announcedAtNanos = context.nowNanos();
        return due;
    }
}
