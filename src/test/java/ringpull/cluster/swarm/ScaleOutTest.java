package ringpull.cluster.swarm;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.Simulation;
import ringpull.cluster.swarm.sim.Scenario;
import ringpull.cluster.swarm.sim.SimulatedNode;
import ringpull.cluster.swarm.sim.SwarmSimulation;

/** Swarms in virtual time, of a blob that some nodes already have. */
@Simulation
class ScaleOutTest {
    private static final long MIB = 1 << 20;
    private static final long LINK = 50_000_000;

    private static Scenario nodes(int nodes, long seed) {
        return Scenario.of(nodes, 200 * MIB).link(LINK).origin(LINK).seed(seed);
    }

    private static void completes(SwarmSimulation swarm) {
        assertThat(swarm.runUntil(120, () -> swarm.pending() == 0 && swarm.allDone()))
                .as(swarm.describe())
                .isTrue();
        assertThat(swarm.nodes()).allMatch(node -> node.alone().isEmpty());
    }

    @ParameterizedTest
    @CsvSource({"1, 2", "1, 7", "3, 7", "1, 40", "5, 40"})
    void aboutOneCopyLeavesTheHoldersAndNoneTheOrigin(int holders, int pullers) {
        Scenario scenario = nodes(holders + pullers, pullers);
        SwarmSimulation swarm =
                new SwarmSimulation(scenario).withHolders(holders).startAll();

        completes(swarm);

        assertThat(swarm.origin().requests()).isZero();
        assertThat(swarm.holderEgress()).isLessThan(1.15);
        assertThat(swarm.makespan() / scenario.idealSeconds()).isLessThan(1.35);
    }

    @Test
    void aSmallSwarmRefusesNoReadAndDoesNotWaitForASlowNode() {
        Scenario scenario = nodes(9, 2);
        SwarmSimulation swarm = new SwarmSimulation(scenario).withHolders(1).startAll();
        swarm.nodes().getLast().slower(10);

        assertThat(swarm.runUntil(1.3 * scenario.idealSeconds(), () -> swarm.doneCount() == 7))
                .as(swarm.describe())
                .isTrue();
        assertThat(swarm.refused()).isZero();
    }

    @Test
    void pullersTurnToTheHolderForThePartOfOneThatUploadsSlowly() {
        Scenario scenario = nodes(8, 1);
        SwarmSimulation swarm = new SwarmSimulation(scenario).withHolders(1).startAll();
        swarm.nodes().getLast().slowerUpload(100);

        completes(swarm);

        assertThat(swarm.makespan() / scenario.idealSeconds())
                .as("waiting for it would take 14 times the ideal")
                .isLessThan(3);
    }

    @Test
    void aBlobWithoutAnOriginSpreadsInTheSameWay() {
        Scenario scenario = nodes(21, 1);
        SwarmSimulation swarm =
                new SwarmSimulation(scenario).withHolders(1).withoutOrigin().startAll();

        completes(swarm);

        assertThat(swarm.holderEgress()).isLessThan(1.15);
        assertThat(swarm.makespan() / scenario.idealSeconds()).isLessThan(1.25);
    }

    @ParameterizedTest
    @ValueSource(longs = {MIB / 2, MIB, 3 * MIB + 1, 15 * MIB})
    void smallBlobsDoNotAllComeFromTheHolder(long bytes) {
        SwarmSimulation swarm =
                new SwarmSimulation(Scenario.of(41, bytes)).withHolders(1).startAll();

        completes(swarm);

        assertThat(swarm.holderEgress())
                .as("the first pullers begin before they know of the others")
                .isLessThan(5);
    }

    @ParameterizedTest
    @CsvSource({"1, 1", "3, 3", "8, 4"})
    void aFewPullersReadLongRunsFromTheHoldersAndExchangeNothing(int holders, int pullers) {
        Scenario scenario = nodes(holders + pullers, 1);
        SwarmSimulation swarm =
                new SwarmSimulation(scenario).withHolders(holders).startAll();

        completes(swarm);

        assertThat(swarm.holderEgress()).isEqualTo(pullers);
        assertThat(swarm.reads()).isEqualTo((long) pullers * swarm.chunks() / 8);
        assertThat(swarm.messages()).as("two reports and grants per second").isLessThan(25L * pullers);
        assertThat(swarm.makespan() / scenario.idealSeconds()).isLessThan(1.15);
    }

    /** It is still known to the blob's home, as a puller that has finished. */
    @ParameterizedTest
    @CsvSource({"0, 1", "0, 2", "3, 1", "3, 2"})
    void aNodeThatHasJustPulledTheBlobSendsOneCopy(int racks, long seed) {
        Scenario scenario = nodes(19, seed).racks(racks);
        SwarmSimulation swarm = new SwarmSimulation(scenario);
        SimulatedNode canary = swarm.nodes().getFirst();
        swarm.start(canary);
        swarm.runUntil(60, () -> swarm.allDone() && swarm.seconds() > canary.doneAtSeconds() + 3);
        double began = swarm.seconds();

        completes(swarm.startAll());

        assertThat(swarm.egress()).isEqualTo(1);
        assertThat((double) canary.uploadedBytes() / scenario.bytes()).isLessThan(1.15);
        assertThat((swarm.makespan() - began) / scenario.idealSeconds()).isLessThan(1.35);
    }

    @ParameterizedTest
    @ValueSource(doubles = {0.3, 2, 6})
    void pullersMayArriveInWaves(double secondsApart) {
        Scenario scenario = nodes(41, 1);
        SwarmSimulation swarm = new SwarmSimulation(scenario).withHolders(1).startInWaves(10, secondsApart);

        completes(swarm);

        assertThat(swarm.origin().requests()).isZero();
        assertThat(swarm.slowestSeconds() / scenario.idealSeconds()).isLessThan(1.35);
    }

    @ParameterizedTest
    @CsvSource({"1, false", "2, false", "3, false", "4, true", "5, true", "6, true"})
    void whenTheHolderDiesHalfWayTheRestLeavesTheOriginOnce(long seed, boolean silently) {
        Scenario scenario = nodes(21, seed);
        SwarmSimulation swarm = new SwarmSimulation(scenario).withHolders(1).startAll();
        if (silently) {
            swarm.silentDeaths();
        }
        swarm.inSeconds(
                scenario.idealSeconds() / 2, () -> swarm.kill(swarm.nodes().getFirst()));

        completes(swarm);

        assertThat(swarm.egress()).isBetween(0.4, 0.65);
    }

    @Test
    void pullersGiveUpWhenTheOnlyHolderOfABlobWithoutAnOriginDies() {
        SwarmSimulation swarm =
                new SwarmSimulation(nodes(8, 1)).withHolders(1).withoutOrigin().startAll();
        swarm.inSeconds(1, () -> swarm.kill(swarm.nodes().getFirst()));

        assertThat(swarm.runUntil(
                        20,
                        () -> swarm.nodes().stream()
                                .skip(1)
                                .noneMatch(node -> node.alone().isEmpty())))
                .as(swarm.describe())
                .isTrue();
    }

    @Test
    void aHolderThatIsAnnouncedLaterReplacesTheOrigin() {
        Scenario scenario = nodes(8, 1).origin(LINK / 10);
        SwarmSimulation swarm = new SwarmSimulation(scenario);
        swarm.nodes().stream().skip(1).forEach(swarm::start);
        swarm.inSeconds(2, () -> swarm.withHolders(1));

        completes(swarm);

        assertThat(swarm.egress()).isLessThan(0.15);
        assertThat(swarm.holderEgress()).isLessThan(1.1);
    }

    @Test
    void aPullerThatNoOtherCanReachReadsFromTheHolder() {
        SwarmSimulation swarm = new SwarmSimulation(nodes(8, 1)).withHolders(1).startAll();
        SimulatedNode holder = swarm.nodes().getFirst();
        SimulatedNode isolated = swarm.homes().stream()
                .skip(5)
                .filter(node -> node != holder)
                .findFirst()
                .orElseThrow();
        swarm.inSeconds(
                1, () -> swarm.cutBetween((a, b) -> (a == isolated || b == isolated) && a != holder && b != holder));

        completes(swarm);

        assertThat(swarm.origin().requests()).isZero();
    }

    @ParameterizedTest
    @CsvSource({"3, 30", "10, 11"})
    void oneCopyEntersEachRack(int racks, int nodes) {
        Scenario scenario = nodes(nodes, 1).racks(racks);
        SwarmSimulation swarm = new SwarmSimulation(scenario).withHolders(1).startAll();

        completes(swarm);

        assertThat(swarm.origin().requests()).isZero();
        assertThat((double) swarm.links().betweenMembers() / scenario.bytes()).isLessThan(racks);
        assertThat(swarm.holderEgress()).isLessThan(1.15);
    }
}
