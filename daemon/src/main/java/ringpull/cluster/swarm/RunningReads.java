package ringpull.cluster.swarm;

import java.util.HashMap;
import java.util.Map;

/** The chunks of one blob that each running read may still write, whether from a neighbour, a holder or the origin. */
final class RunningReads {
    private final ChunkBits here;
    private final ChunkBits hereOrComing;
    private final Mesh mesh;
    private final Map<Long, ChunkRun> reads = new HashMap<>();

    RunningReads(ChunkBits here, ChunkBits hereOrComing, Mesh mesh) {
        this.here = here;
        this.hereOrComing = hereOrComing;
        this.mesh = mesh;
    }

    /** Reserves the chunks that a read may still write, and releases those that it had reserved besides. */
    void reserve(long read, int first, int end) {
        ChunkRun run = first < end ? new ChunkRun(first, end) : null;
        ChunkRun before = run == null ? reads.remove(read) : reads.put(read, run);
        for (int chunk = first; chunk < end; chunk++) {
            hereOrComing.set(chunk);
        }
        if (before != null) {
            for (int chunk = here.nextClear(before.first()); chunk < before.end(); chunk = here.nextClear(chunk + 1)) {
                if ((chunk < first || chunk >= end) && !isBeingRead(chunk) && hereOrComing.clear(chunk)) {
                    mesh.wantAgain(chunk);
                }
            }
        }
    }

    /**
     * Makes the chunks that a read did not deliver available for other reads, unless another read includes them. A new read
     * displaces the running one as a chunk's writer, so two reads could otherwise displace each other forever.
     */
    void release(long read) {
        reserve(read, 0, 0);
    }

    private boolean isBeingRead(int chunk) {
        return reads.values().stream().anyMatch(run -> chunk >= run.first() && chunk < run.end());
    }
}
