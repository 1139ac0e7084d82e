package ringpull.catalog.publish.keep;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.catalog.publish.keep.NameNode.NAME;
import static ringpull.catalog.publish.keep.NameWorld.PATIENCE;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.Simulation;
import ringpull.catalog.publish.keep.NameWorld.Answer;
import ringpull.catalog.publish.record.Witnesses;
import ringpull.core.blob.Digest;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/** The rules of published names in simulated rings. {@code -Dringpull.seed} repeats one history. */
@Simulation
class NameSimulationTest {
    private interface Scenario {
        void run(NameWorld world) throws InterruptedException;
    }

    private static void repeat(int times, int leastNodes, int mostNodes, Scenario scenario)
            throws InterruptedException {
        Long one = Long.getLong("ringpull.seed");
        for (long seed : one == null ? LongStream.range(0, times).toArray() : new long[] {one}) {
            NameWorld world =
                    new NameWorld(seed * 0x9E3779B97F4A7C15L, leastNodes + (int) (seed % (mostNodes - leastNodes + 1)));
            try {
                scenario.run(world);
            } catch (AssertionError | RuntimeException e) {
                throw new AssertionError(
                        "-Dringpull.seed=" + seed + ", keep " + world.keep + ":\n" + String.join("\n", world.events)
                                + "\n" + e,
                        e);
            }
        }
    }

    private static Digest publish(NameWorld world) throws InterruptedException {
        Digest root = world.newRoot();
        assertThat(world.publish(world.any(world.running()), root, Optional.empty()))
                .isTrue();
        world.settle();
        return root;
    }

    private static List<ProblemType> problems(NameWorld world) {
        return world.running().stream()
                .flatMap(node -> node.loop.problems().stream())
                .map(Problem::type)
                .distinct()
                .toList();
    }

    private static List<NameNode> shuffled(NameWorld world) {
        List<NameNode> nodes = new ArrayList<>(world.running());
        Collections.shuffle(nodes, world.random);
        return nodes;
    }

    @Test
    void randomHistoriesKeepThePromises() throws InterruptedException {
        int histories = Integer.getInteger("ringpull.histories", 2_000);
        int[] strictAnswers = {0};
        repeat(histories, 2, 8, world -> {
            NameStory story = new NameStory(world);
            story.run();
            strictAnswers[0] += story.strictAnswers;
        });

        if (Long.getLong("ringpull.seed") == null) {
            assertThat(strictAnswers[0])
                    .as("answers during faults to which no limit applied")
                    .isGreaterThan(4 * histories);
        }
    }

    @Test
    void aRollingRestartCopiesNothing() throws InterruptedException {
        repeat(60, 2, 12, world -> {
            publish(world);
            Digest root = publish(world);
            world.transfers = 0;
            for (NameNode node : shuffled(world)) {
                world.stop(node);
                world.pass(Duration.ofMinutes(world.random.nextInt(8)));
                assertThat(world.lookUp(world.any(world.running())))
                        .isEqualTo(new Answer(Optional.of(root), Optional.empty()));
                world.start(node);
                world.settle();
            }
            world.pass(PATIENCE.multipliedBy(2));

            assertThat(world.transfers).isZero();
            assertThat(problems(world)).isEmpty();
        });
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aLostCopyIsReportedAtOnceAndReplacedAfterTenMinutesOrWhenItsNodeIsForgotten(boolean isForgotten)
            throws InterruptedException {
        repeat(30, 3, 9, world -> {
            Digest root = publish(world);
            NameNode lost = world.any(world.holders(root));
            world.crash(lost);
            world.settle();
            assertThat(problems(world)).containsExactly(ProblemType.COPIES_MISSING);
            world.pass(Duration.ofMinutes(isForgotten ? 0 : 8));
            assertThat(world.holders(root)).hasSize(2);

            world.running().forEach(node -> node.forget(isForgotten ? Set.of(lost) : Set.of()));
            world.pass(Duration.ofMinutes(isForgotten ? 0 : 4));
            world.settle();

            assertThat(world.holders(root)).hasSize(3);
            assertThat(problems(world)).isEmpty();
        });
    }

    @Test
    void aCopyThatWasNeverCountedIsReplacedWhenItsNodeIsForgotten() throws InterruptedException {
        repeat(30, 4, 9, world -> {
            Digest root = world.newRoot();
            assertThat(world.publish(world.any(world.running()), root, Optional.empty()))
                    .isTrue();
            NameNode lost = world.any(world.holders(root));
            world.crash(lost);
            world.settle();

            world.running().forEach(node -> node.forget(Set.of(lost)));
            world.settle();

            assertThat(world.holders(root)).hasSize(3);
            assertThat(problems(world)).isEmpty();
        });
    }

    @Test
    void aNewMemberPublishesBeforeAWitnessThatIsGoneHasBeenReplaced() throws InterruptedException {
        repeat(10, 2, 2, world -> {
            publish(world);
            NameNode gone = world.any(world.running());
            world.stop(gone);
            NameNode staying = world.running().getFirst();
            staying.look();
            staying.forget(Set.of(gone));

            NameNode newcomer = world.join();
            world.running().forEach(NameNode::look);

            assertThat(world.publish(newcomer, world.newRoot(), Optional.empty()))
                    .isTrue();
        });
    }

    @Test
    void aRingThatHasGrownTenfoldAnswers() throws InterruptedException {
        repeat(10, 1, 10, world -> {
            Digest root = publish(world);
            world.grow(9 * world.nodes.size());

            for (NameNode node : world.nodes) {
                assertThat(world.lookUp(node)).isEqualTo(new Answer(Optional.of(root), Optional.empty()));
            }
            world.pass(Duration.ofMinutes(2));
            assertThat(world.holders(root)).hasSize(2);
        });
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void theRestOfAPoolRefusesForTenMinutesAtMostAndNotAtAllAfterCleanStops(boolean isClean)
            throws InterruptedException {
        repeat(10, 100, 100, world -> {
            publish(world);
            for (NameNode node : shuffled(world).subList(0, 30)) {
                var _ = world.lookUp(node);
            }
            publish(world);
            List<NameNode> leaving = shuffled(world).subList(0, 90);
            for (NameNode node : leaving) {
                node.isUp = false;
                node.hasStopped = isClean;
            }
            world.settle();
            world.pass(isClean ? Duration.ZERO : PATIENCE);

            for (NameNode node : world.running()) {
                Answer answer = world.lookUp(node);
                assertThat(answer.isRefused()).isFalse();
                if (answer.root().filter(world::isOld).isPresent()) {
                    assertThat(answer.doubt()).as("a warning").isPresent();
                }
            }
            world.pass(PATIENCE.plusMinutes(2));
            Digest next = publish(world);
            assertThat(world.lookUp(world.any(world.running())).root()).contains(next);
        });
    }

    @Test
    void aNodeThatHasOnlyReadTheNameRestoresItWhenAllItsWitnessesAndHoldersGo() throws InterruptedException {
        repeat(5, 20, 20, world -> {
            Digest root = publish(world);
            List<NameNode> needed = world.nodes.stream()
                    .filter(node ->
                            !node.pins.isEmpty() || node.stored.witnesses().contains(node.member.id()))
                    .toList();
            NameNode reader = world.any(
                    world.nodes.stream().filter(node -> !needed.contains(node)).toList());
            var _ = world.lookUp(reader);
            reader.files.add(root);
            world.settle();

            needed.forEach(world::crash);
            world.destroyed.addAll(needed);
            world.pass(Duration.ofMinutes(1));
            assertThat(problems(world)).contains(ProblemType.NAME_IN_DOUBT);
            world.pass(PATIENCE.multipliedBy(2).plusMinutes(5));

            assertThat(world.holders(root)).filteredOn(node -> node.isUp).hasSize(2);
        });
    }

    @Test
    void aNodeThatWasCutOffAloneConfirmsNothingAndDisplacesNoWitness() throws InterruptedException {
        repeat(5, 12, 12, world -> {
            publish(world);
            NameNode seed = world.nodes.getFirst();
            List<Witnesses.Witness> witnesses = seed.stored.witnesses().members();
            NameNode alone = world.any(world.nodes.stream()
                    .filter(node -> !seed.stored.witnesses().contains(node.member.id()))
                    .toList());
            var _ = world.lookUp(alone);
            alone.side = 1;
            world.pass(PATIENCE.plusMinutes(3));
            assertThat(world.publish(alone, world.newRoot(), Optional.empty())).isFalse();

            alone.side = 0;
            world.settle();

            assertThat(seed.stored.witnesses().members()).isEqualTo(witnesses);
        });
    }

    @Test
    void nodesThatWereDownStayInDoubtUntilTheOthersAreForgotten() throws InterruptedException {
        repeat(10, 5, 5, world -> {
            publish(world);
            List<NameNode> nodes = shuffled(world);
            nodes.subList(0, 2).forEach(world::crash);
            publish(world);
            nodes.subList(2, 5).forEach(world::crash);
            nodes.subList(0, 2).forEach(world::start);
            world.pass(Duration.ofHours(2));
            assertThat(world.lookUp(nodes.getFirst()).isRefused()).isTrue();
            assertThat(problems(world)).containsExactly(ProblemType.NAME_IN_DOUBT);

            world.running().forEach(node -> node.forget(Set.copyOf(nodes.subList(2, 5))));

            assertThat(world.lookUp(nodes.getFirst()).doubt()).isEmpty();
        });
    }

    @Test
    void aLongPartitionIsReportedUntilItEnds() throws InterruptedException {
        repeat(10, 5, 5, world -> {
            Digest old = publish(world);
            List<NameNode> nodes = shuffled(world);
            nodes.subList(0, 2).forEach(node -> node.side = 1);
            world.settle();
            Digest next = world.newRoot();
            assertThat(world.publish(nodes.getLast(), next, Optional.empty())).isTrue();
            assertThat(world.lookUp(nodes.getFirst()).isRefused()).isTrue();

            world.pass(Duration.ofHours(1));
            Answer cutOff = world.lookUp(nodes.getFirst());
            assertThat(cutOff.root()).contains(old);
            assertThat(cutOff.doubt().orElseThrow().isRefused()).isFalse();
            assertThat(problems(world)).contains(ProblemType.NAME_IN_DOUBT);

            nodes.forEach(node -> node.side = 0);
            world.pass(Duration.ofMinutes(2));
            assertThat(world.lookUp(nodes.getFirst())).isEqualTo(new Answer(Optional.of(next), Optional.empty()));
            assertThat(problems(world)).isEmpty();
        });
    }

    @Test
    void theSeedAndOldNodesAreTheWitnessesAndADrainedOneIsReplaced() throws InterruptedException {
        repeat(5, 5, 5, world -> {
            world.pass(Duration.ofHours(2));
            world.grow(20);
            publish(world);
            NameNode seed = world.nodes.getFirst();
            assertThat(seed.record(NAME).witnesses().members())
                    .extracting(Witnesses.Witness::name)
                    .startsWith("n0")
                    .containsExactlyInAnyOrder("n0", "n1", "n2", "n3", "n4");

            seed.isDrained = true;
            world.settle();

            assertThat(seed.record(NAME).witnesses().members())
                    .extracting(Witnesses.Witness::name)
                    .hasSize(5)
                    .doesNotContain("n0");
        });
    }
}
