package ringpull.cluster.swarm.sim;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.function.BiPredicate;
import java.util.stream.Stream;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.swarm.Ranking;
import ringpull.cluster.swarm.SwarmLimits;
import ringpull.core.blob.Digest;

/** What each node knows of the ring. */
final class RingViews {
    private final List<SimulatedNode> nodes;
    private final Map<MemberId, SimulatedNode> byId;
    private final long seed;
    private final Map<Digest, List<SimulatedNode>> orders = new HashMap<>();
    private final Set<MemberId> gone = new HashSet<>();
    private BiPredicate<SimulatedNode, SimulatedNode> believesDead = (viewer, member) -> false;

    RingViews(List<SimulatedNode> nodes, Map<MemberId, SimulatedNode> byId, long seed) {
        this.nodes = nodes;
        this.byId = byId;
        this.seed = seed;
    }

    /** All nodes have learned that this one is dead. */
    void gone(MemberId member) {
        gone.add(member);
    }

    void believe(BiPredicate<SimulatedNode, SimulatedNode> dead) {
        believesDead = dead;
    }

    /** All nodes in the rendezvous order of a digest. */
    List<SimulatedNode> ranked(Digest of) {
        return orders.computeIfAbsent(of, _ -> {
            List<SimulatedNode> ranked = new ArrayList<>(nodes);
            Collections.shuffle(ranked, new Random(of.hashCode() + seed));
            return ranked;
        });
    }

    Ranking of(int viewer) {
        return new Ranking() {
            @Override
            public List<MemberId> order(Digest of, String rack, int limit) {
                return inRack(of, rack)
                        .filter(node -> !gone.contains(node.id) && !believesDead.test(nodes.get(viewer), node))
                        .limit(limit)
                        .map(node -> node.id)
                        .toList();
            }

            // A member that sends a message is alive, whatever was believed of it.
            @Override
            public boolean mayBeHome(MemberId speaking, Digest of, String rack) {
                return inRack(of, rack).limit(SwarmLimits.SILENT_HOMES + 1).anyMatch(node -> node.id.equals(speaking));
            }

            @Override
            public String rackOf(MemberId member) {
                SimulatedNode node = byId.get(member);
                return node == null ? "" : node.rack;
            }
        };
    }

    private Stream<SimulatedNode> inRack(Digest of, String rack) {
        return ranked(of).stream().filter(node -> rack.isEmpty() || node.rack.equals(rack));
    }
}
