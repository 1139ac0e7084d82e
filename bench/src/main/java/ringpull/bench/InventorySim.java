package ringpull.bench;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import ringpull.cluster.ring.Announce;
import ringpull.cluster.ring.Change;
import ringpull.cluster.ring.Delta;
import ringpull.cluster.ring.GossipMessage;
import ringpull.cluster.ring.MemberNumbers;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.MessageBody;
import ringpull.cluster.ring.Ring;
import ringpull.cluster.ring.RingEvent;
import ringpull.cluster.ring.RingLimits;
import ringpull.cluster.ring.Rumor;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Timeouts;
import ringpull.sim.RingSimulation;
import ringpull.sim.SimNode;
import ringpull.sim.Traffic;

/**
 * Simulates a ring in which every blob has one holder, and measures how many of them a node finds when it has just become ready. One
 * process cannot hold 1,000 whole indexes, so only a sample of nodes has memory for other members' blobs. That is the worst case for a
 * search. The size of a full index is measured on one further node, which receives every inventory.
 */
final class InventorySim {
    private static final long INDEX_BYTES = 128L << 20;
    private static final int SAMPLED_NODES = 5;
    private static final int SAMPLED_BLOBS = 1_000;
    private static final int BLOB_BYTES = 1 << 20;
    private static final int SECONDS = 10;

    private final int nodes;
    private final int blobs;
    private final RingSimulation simulation;
    private final Random random;

    InventorySim(Run run) throws IOException {
        nodes = (int) run.number("--nodes", 1_000);
        blobs = (int) run.number("--blobs", 10_000);
        if (nodes <= SAMPLED_NODES || blobs < 1 || blobs > RingLimits.CHANGES_PER_MESSAGE) {
            throw new IOException("--blobs takes 1 to " + RingLimits.CHANGES_PER_MESSAGE + ", and needs more than "
                    + SAMPLED_NODES + " nodes");
        }
        random = new Random(run.number("--seed", 1));
        simulation = new RingSimulation(run.number("--seed", 1));
        simulation.forgetful();
    }

    String measure() {
        for (int i = 0; i < nodes; i++) {
            simulation.node("ring", "dns").indexBytes = i < nodes - SAMPLED_NODES ? 0 : INDEX_BYTES;
        }
        List<SimNode> all = List.copyOf(simulation.nodes());
        double indexMib = indexMib(all);
        Bench.print("an index that has received all inventories: %.1f MiB", indexMib);

        all.forEach(SimNode::start);
        double idleEmpty = idle();
        all.forEach(SimNode::kill);
        for (SimNode node : all) {
            for (int i = 0; i < blobs; i++) {
                node.blobs.put(digest(node.index, i), (long) BLOB_BYTES);
            }
            node.restart(node.epoch() + nodes);
            node.blobs.clear();
        }
        double afterRestart = found(all.subList(nodes - SAMPLED_NODES, nodes));
        double idle = idle();

        SimNode joiner = simulation.node("ring", "dns");
        joiner.indexBytes = INDEX_BYTES;
        joiner.start();
        double afterJoin = found(List.of(joiner));
        return Bench.format(
                "{\"nodes\":%d,\"blobs\":%d,\"found_after_join\":%.4f,\"found_after_restart\":%.4f,"
                        + "\"index_mib\":%.1f,\"bytes_per_s_idle\":%.0f,\"bytes_per_s_idle_empty\":%.0f}",
                nodes, blobs, afterJoin, afterRestart, indexMib, idle, idleEmpty);
    }

    private static Digest digest(int holder, int number) {
        return Digest.ofWords(new long[] {(long) holder * RingLimits.BLOBS_PER_MEMBER + number, 0, 0, 0}, 0);
    }

    /** Each node searches once, as soon as it is ready. Returns the lowest share that one of them has found in time. */
    private double found(List<SimNode> askers) {
        double start = simulation.seconds();
        List<SimNode> waiting = new ArrayList<>(askers);
        List<Double> shares = new ArrayList<>();
        simulation.runUntil("the sampled nodes have searched", 300, () -> {
            for (SimNode asker : waiting.stream().filter(SimNode::isEligible).toList()) {
                waiting.remove(asker);
                double ready = simulation.seconds() - start;
                List<Digest> sample = random.ints(0, nodes)
                        .filter(holder -> holder != asker.index)
                        .limit(SAMPLED_BLOBS)
                        .mapToObj(holder -> digest(holder, random.nextInt(blobs)))
                        .toList();
                sample.forEach(asker::find);
                simulation.at(simulation.now() + SECONDS * RingSimulation.SECOND, () -> {
                    shares.add(sample.stream()
                                    .filter(digest ->
                                            !asker.ring().holders(digest).isEmpty())
                                    .count()
                            / (double) sample.size());
                    Bench.print("%s: ready after %.1f s, and found %.1f %%", asker, ready, 100 * shares.getLast());
                });
            }
            return shares.size() == askers.size();
        });
        return Collections.min(shares);
    }

    private double idle() {
        simulation.run(60);
        List<Traffic.Second> seconds = simulation.traffic().seconds();
        double bytes = seconds.subList(seconds.size() - SECONDS, seconds.size()).stream()
                .mapToDouble(Traffic.Second::mean)
                .average()
                .orElseThrow();
        Bench.print("idle: %.0f bytes/s and node", bytes);
        return bytes;
    }

    private double indexMib(List<SimNode> all) {
        long before = heapBytes();
        Ring ring = new Ring(
                "ring",
                all.getFirst().member(),
                List.of(),
                random,
                Announce.CLUSTER,
                new MemberNumbers(),
                Timeouts.STANDARD,
                new Ring.Resources(INDEX_BYTES, _ -> -1));
        for (SimNode node : all.subList(1, nodes)) {
            Rumor sender = new Rumor(node.member(), 1, Membership.Status.ALIVE, true);
            List<Change> held = IntStream.range(0, blobs)
                    .mapToObj(i -> new Change(i + 1L, digest(node.index, i), BLOB_BYTES))
                    .toList();
            var _ = ring.handle(
                    new RingEvent.Asked(
                            node.index,
                            new GossipMessage(
                                    "ring",
                                    GossipMessage.PROTOCOL,
                                    0,
                                    sender,
                                    List.of(),
                                    List.of(new Delta(node.member().id(), node.epoch(), 0, blobs, held)),
                                    new MessageBody.Ping())),
                    0);
        }
        double mib = (heapBytes() - before) / (double) (1 << 20);
        Bench.print(
                "an index keeps %d entries",
                ring.members().stream().mapToLong(Membership.MemberState::blobs).sum());
        return mib;
    }

    private static long heapBytes() {
        System.gc();
        return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
    }
}
