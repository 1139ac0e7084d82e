package ringpull.cluster.ring;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.sim.RingSimulation.digest;

import java.util.List;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import ringpull.Slow;
import ringpull.core.blob.Digest;
import ringpull.sim.RingSimulation;
import ringpull.sim.SimNode;

@Slow
class HolderSearchTest {
    private static final int NODES = 100;

    private final RingSimulation simulation = new RingSimulation(1);
    private final List<SimNode> nodes = simulation.nodes();
    private int requests;

    private void start(int count, Consumer<SimNode> prepare) {
        simulation.tap(message -> requests += message.body() instanceof MessageBody.Find ? 1 : 0);
        for (int i = 0; i < count; i++) {
            prepare.accept(simulation.node("ring", "dns"));
        }
        nodes.forEach(node -> node.announcesEmptyStore = true);
        nodes.forEach(SimNode::start);
        simulation.run(30);
    }

    private static void fill(SimNode node, int blobs) {
        for (int i = 0; i < blobs; i++) {
            node.blobs.put(blob(node, i), 5L);
        }
    }

    private static Digest blob(SimNode holder, int number) {
        return digest(holder.index * 1_000_000L + number);
    }

    private void awaitSearches() {
        simulation.runUntil("the searches end", 15, () -> nodes.stream().allMatch(node -> node.searching.isEmpty()));
    }

    private void assertFindsAll(SimNode asker, int number) {
        List<SimNode> holders =
                nodes.stream().filter(node -> node != asker && node.running()).toList();
        holders.forEach(holder -> asker.find(blob(holder, number)));
        awaitSearches();
        assertThat(holders).allMatch(holder -> asker.knowsHolder(holder, blob(holder, number)));
    }

    @Test
    void aCompleteViewNeedsNoSearchEvenIfStoresAreEmpty() {
        start(10, node -> fill(node, node.index));

        assertThat(nodes).noneMatch(node -> node.ring().needsSearch());
    }

    @Test
    void unannouncedBlobsAreFoundButDoNotCountForEviction() {
        start(NODES, node -> node.unannounced.put(blob(node, 0), 5L));

        assertFindsAll(nodes.getFirst(), 0);
        assertThat(nodes.getFirst().ring().confirmed(blob(nodes.getLast(), 0))).isEmpty();
    }

    @Test
    void membersThatDoNotAnswerHideNoOther() {
        start(NODES, node -> node.unannounced.put(blob(node, 0), 5L));
        nodes.subList(70, NODES).forEach(SimNode::vanish);

        assertFindsAll(nodes.getFirst(), 0);
    }

    @Test
    void manySearchesShareTheirRequests() {
        start(NODES, node -> node.unannounced.put(blob(node, 0), 5L));
        IntStream.range(1, 500).forEach(i -> nodes.getFirst().find(digest(i)));
        awaitSearches();

        assertThat(requests).isBetween(NODES - 1, 4 * NODES);
    }

    @Test
    void theHolderOfTheLastBlobIsAskedFirst() {
        start(NODES, node -> IntStream.range(0, 2).forEach(i -> node.unannounced.put(blob(node, i), 5L)));
        for (int i = 0; i < 2; i++) {
            requests = 0;
            nodes.getFirst().find(blob(nodes.getLast(), i));
            simulation.run(1);
        }

        assertThat(nodes.getFirst().knowsHolder(nodes.getLast(), blob(nodes.getLast(), 1)))
                .isTrue();
        assertThat(requests).isOne();
    }

    @Test
    void aFullIndexKeepsRestrictionsAndMisleadsNoNewMember() {
        start(10, node -> {
            fill(node, 2_000);
            node.indexBytes = 100_000;
        });
        SimNode first = nodes.getFirst();
        nodes.getLast().hold(Restriction.PAUSED.marker(), 1);
        simulation.runUntil(
                "the pause is known",
                10,
                () -> !first.ring().holders(Restriction.PAUSED.marker()).isEmpty());
        assertThat(first.ring().isIndexFull()).isTrue();
        assertThat(first.ring().members().stream()
                        .mapToLong(Membership.MemberState::blobs)
                        .sum())
                .isLessThan(4_000);
        assertFindsAll(first, 7);

        SimNode joiner = simulation.node("ring", "dns");
        joiner.start();
        simulation.run(1);
        assertFindsAll(joiner, 8);
        simulation.runUntil(
                "the new member has all inventories", 120, () -> !joiner.ring().needsSearch());
        assertThat(joiner.ring().members().stream()
                        .mapToLong(Membership.MemberState::blobs)
                        .sum())
                .isEqualTo(20_001);
    }

    @Test
    void theLastBlobOfABurstIsKnownBeforeTheRepair() {
        start(NODES, _ -> {});
        SimNode holder = nodes.getLast();
        IntStream.rangeClosed(0, 5_000).forEach(i -> holder.hold(blob(holder, i), 5));
        simulation.run(2);

        assertThat(nodes.stream()
                        .filter(node -> node.knowsHolder(holder, blob(holder, 5_000)))
                        .count())
                .isGreaterThan(90);
    }

    @Test
    void aBlobThatHasMovedIsFoundAgain() {
        start(NODES, node -> node.unannounced.put(blob(node, 0), 5L));
        SimNode asker = nodes.getFirst();
        Digest moving = digest(7);
        for (SimNode holder : List.of(nodes.get(50), nodes.get(60), nodes.get(50))) {
            holder.unannounced.put(moving, 5L);
            asker.find(moving);
            simulation.run(15);
            assertThat(asker.ring().holders(moving)).containsExactly(new Holders.Holder(holder.member(), 5));
            holder.unannounced.remove(moving);
            asker.ring().disown(holder.member().id(), moving);
        }
    }
}
