package ringpull.cluster.swarm;

import java.util.HashSet;
import java.util.Set;
import java.util.function.Supplier;

/**
 * Decides which chunks a rack reads from other zones, so that about one copy enters its zone. Each stripe of the blob has an order of the
 * racks, and a rack waits for those before it. Nodes that know different racks may read a further copy.
 *
 * <p>The uplink of the holders' rack carries one copy in any case, so that rack reads no stripes for its zone. Zones
 * whose names differ only after a slash count as one.
 */
final class ZoneStripes {
    private static final int STRIPE_CHUNKS_MAX = 16;
    private static final int STRIPES_MIN = 64;

    /** A neighbour is not waited for if it lacks more than a quarter of this node's chunks, and this many more. */
    private static final int BEHIND_CHUNKS = 128;

    /** The wait for another rack covers its read from another zone, the exchange within it, and the announcements. */
    private static final int HOPS = 3;

    private final SwarmContext context;
    private final Mesh mesh;
    private final Supplier<String> holderRack;
    private final int stripeChunks;
    private Set<String> otherRacks = Set.of();
    private int neighbours;
    private String lastRack = "";
    private long updatedAtNanos;
    private long waitingSinceNanos = SwarmLimits.NEVER;

    /** @param holderRack comes last in every order, because the holders need its uplink; may be empty */
    ZoneStripes(SwarmContext context, Mesh mesh, int chunks, Supplier<String> holderRack) {
        this.holderRack = holderRack;
        stripeChunks = Integer.highestOneBit(Math.clamp(chunks / STRIPES_MIN, 1, STRIPE_CHUNKS_MAX));
        this.context = context;
        this.mesh = mesh;
    }

    /** Finds the racks of this zone that are worth waiting for. There are none while they deliver nothing. */
    void update(int ownChunks, long hopNanos) {
        if (mesh.neighbours().size() == neighbours && context.nowNanos() - updatedAtNanos < context.tickNanos()) {
            return;
        }
        neighbours = mesh.neighbours().size();
        updatedAtNanos = context.nowNanos();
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
        String last = racks.isEmpty() ? "" : holderRack.get();
        if (!racks.containsAll(otherRacks) || !last.equals(lastRack)) {
            mesh.wantFromOtherRacks();
        }
        otherRacks = racks;
        lastRack = last;
    }

    /** Returns whether to read a needed chunk from another zone. If not, the wait for it begins. */
    boolean mayImport(int chunk) {
        int stripe = chunk / stripeChunks;
        long own = rank(mesh.rack(), stripe);
        for (String other : otherRacks) {
            if (rank(other, stripe) < own) {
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

    private long rank(String rack, int stripe) {
        return !rack.isEmpty() && rack.equals(lastRack) ? Long.MAX_VALUE : Ranking.mix(rack.hashCode(), stripe);
    }
}
