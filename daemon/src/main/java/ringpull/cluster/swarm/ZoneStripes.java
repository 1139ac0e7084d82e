package ringpull.cluster.swarm;

import java.util.HashSet;
import java.util.Set;

/**
 * Decides which chunks a rack reads from other zones, so that about one copy enters its zone. Each stripe of the blob has an order of the
 * racks, and a rack waits for those before it. Nodes that know different racks may read a further copy, but never wait for each other.
 */
final class ZoneStripes {
    private static final int STRIPE_CHUNKS = 16;

    /** A neighbour is not waited for if it lacks more than a quarter of this node's chunks, and this many more. */
    private static final int BEHIND_CHUNKS = 128;

    /** The wait for another rack covers its read from another zone, the exchange within it, and the announcements. */
    private static final int HOPS = 3;

    private final SwarmContext context;
    private final Mesh mesh;
    private Set<String> otherRacks = Set.of();
    private long waitingSinceNanos = SwarmLimits.NEVER;

    ZoneStripes(SwarmContext context, Mesh mesh) {
        this.context = context;
        this.mesh = mesh;
    }

    /** Finds the racks of this zone that are worth waiting for. There are none while they deliver nothing. */
    void update(int ownChunks, long hopNanos) {
        if (!mesh.spansRacks() && otherRacks.isEmpty()) {
            return;
        }
        Set<String> racks = new HashSet<>();
        if (context.nowNanos() - waitingSinceNanos < HOPS * hopNanos) {
            for (Neighbour neighbour : mesh.neighbours()) {
                if (neighbour.crossRack
                        && !neighbour.crossZone
                        && neighbour.has.count() + BEHIND_CHUNKS >= ownChunks - ownChunks / 4) {
                    racks.add(neighbour.rack);
                }
            }
        }
        if (!racks.containsAll(otherRacks)) {
            mesh.wantFromOtherRacks();
        }
        otherRacks = racks;
    }

    /** Returns whether to read a needed chunk from another zone. If not, the wait for it begins. */
    boolean mayImport(int chunk) {
        int stripe = chunk / STRIPE_CHUNKS;
        long own = Ranking.mix(mesh.rack().hashCode(), stripe);
        for (String other : otherRacks) {
            if (Ranking.mix(other.hashCode(), stripe) < own) {
                waitingSinceNanos = Math.min(waitingSinceNanos, context.nowNanos());
                return false;
            }
        }
        return true;
    }

    void progressed(Neighbour from) {
        if (from.crossRack && !from.crossZone && waitingSinceNanos != SwarmLimits.NEVER) {
            waitingSinceNanos = context.nowNanos();
        }
    }
}
