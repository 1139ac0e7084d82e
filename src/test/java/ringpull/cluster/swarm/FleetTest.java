package ringpull.cluster.swarm;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.cluster.swarm.sim.Fleet;
import ringpull.cluster.swarm.sim.Scenario;
import ringpull.cluster.swarm.sim.SimulatedNode;
import ringpull.cluster.swarm.sim.SwarmSimulation;

/** Whole jobs on slow links, in zones, and with slow nodes, in virtual time. */
class FleetTest {
    private static final long MIB = 1 << 20;

    @ParameterizedTest
    @CsvSource({"14, 0, 0, 20", "24, 0, 0, 10", "20, 1, 0, 10", "18, 0, 3, 10"})
    void slowLinksDoNotMultiplyTheWork(int pullers, int holders, int racks, int mbit) {
        Fleet.Result result = new Fleet(pullers, holders, racks, 1, mbit, 1, 96 * MIB, 0, 1).run();

        assertThat(result.copies() + result.holderCopies()).isLessThan(1.1);
        assertThat(result.overIdeal()).isLessThan(1.6);
    }

    @ParameterizedTest
    @CsvSource({"14, 0", "13, 1"})
    void aSmallMeshKeepsSlowLinksBusy(int pullers, int holders) {
        Fleet.Result result = new Fleet(pullers, holders, 0, 1, 20, 1, 96 * MIB, 0, 1).run();

        assertThat(result.copies() + result.holderCopies()).isLessThan(1.03);
        assertThat(result.overIdeal()).isLessThan(1.22);
    }

    @Test
    void pullersWaitForAnOriginThatNeedsHalfAMinuteForEachChunk() {
        SwarmSimulation swarm = new SwarmSimulation(Scenario.of(20, 8 * MIB).origin(100_000)).startAll();

        assertThat(swarm.runUntilHealthyAreDone(150)).as(swarm.describe()).isTrue();
        assertThat(swarm.nodes()).allMatch(node -> node.alone().isEmpty());
    }

    @ParameterizedTest
    @CsvSource({"0, 0, 1.3", "0, 1, 1.3", "6, 1, 1.3"})
    void aboutOneCopyEntersEachZone(int racks, int holders, double overIdeal) {
        Fleet.Result result = new Fleet(36, holders, racks, 3, 1_000, 2, 256 * MIB, 0, 1).run();

        assertThat(result.zoneCopies()).isBetween(1.0, 1.2);
        assertThat(result.overIdeal()).isLessThan(overIdeal);
    }

    @ParameterizedTest
    @CsvSource({"12, 0, 1", "12, 1, 1", "24, 0, 3"})
    void slowPullerDoesNotDelayTheOthers(int pullers, int holders, int zones) {
        Fleet.Result result = new Fleet(pullers, holders, 0, zones, 1_000, 1, 512 * MIB, 1, 1).run();

        assertThat(result.overIdeal()).isLessThan(1.3);
        assertThat(result.copies() + result.holderCopies()).isLessThan(1.1);
    }

    /** The slow node is the first to ask. It needs 0.7 s for each chunk itself. */
    @ParameterizedTest
    @CsvSource({"4, 0, 8", "4, 2, 8", "4, 2, 20", "4, 2, 40", "12, 3, 8"})
    void slowPullerDoesNotHoldUpASmallBlob(int pullers, int racks, int mib) {
        SwarmSimulation swarm = new SwarmSimulation(Scenario.of(pullers, mib * MIB)
                        .link(50_000_000)
                        .origin(50_000_000)
                        .racks(racks))
                .startAll();
        swarm.nodes().getFirst().slower(33);

        assertThat(swarm.runUntilHealthyAreDone(3.5)).as(swarm.describe()).isTrue();
    }

    @ParameterizedTest
    @ValueSource(ints = {2, 8})
    void slowPullerThatIsFirstInItsRackDoesNotKeepItsLeases(int perRack) {
        SwarmSimulation swarm = new SwarmSimulation(Scenario.of(2 * perRack, 256 * MIB)
                .link(10 * Scenario.GIGABIT)
                .origin(10 * Scenario.GIGABIT)
                .racks(2)
                .seed(2));
        SimulatedNode slow = swarm.nodes().getLast();
        slow.slower(200);
        for (SimulatedNode node : swarm.nodes()) {
            boolean isLate = node != slow && node.rack().equals(slow.rack());
            swarm.inSeconds(isLate ? 0.4 : 0, () -> swarm.start(node));
        }

        assertThat(swarm.runUntilHealthyAreDone(4)).as(swarm.describe()).isTrue();
        assertThat(swarm.egress()).isLessThan(1.15);
    }

    @Test
    void theSwarmDoesNotWaitForAFinishedPullerThatItHasFoundSlow() {
        SwarmSimulation swarm = new SwarmSimulation(Scenario.of(4, 8 * MIB));
        SimulatedNode first = swarm.nodes().getFirst();
        first.slowerUpload(500);
        swarm.start(first);
        swarm.inSeconds(0.04, () -> swarm.nodes().stream().skip(1).forEach(swarm::start));

        assertThat(swarm.runUntil(15, () -> swarm.doneCount() == 4))
                .as(swarm.describe())
                .isTrue();
    }

    @Test
    void aLeaseDoesNotMoveFromPullerToPullerWhenTheOriginSlowsDown() {
        SwarmSimulation swarm = new SwarmSimulation(Scenario.of(20, 8 * MIB)).startAll();
        assertThat(swarm.runUntil(5, () -> swarm.origin().egress() >= 7 * MIB)).isTrue();
        swarm.origin().slower(2_000);

        assertThat(swarm.runUntilHealthyAreDone(40)).as(swarm.describe()).isTrue();
        assertThat(swarm.egress()).isLessThan(1.15);
    }

    @ParameterizedTest
    @CsvSource({"1, 1.1, 1", "3, 1.5, 0.4"})
    void aRackReadsFromOtherRacksOnlyWhileItsOwnHolderIsBusy(int slowdown, double overIdeal, double ownCopies) {
        Scenario scenario = Scenario.of(15, 1024 * MIB).racks(3);
        SwarmSimulation swarm = new SwarmSimulation(scenario).withHolders(3);
        SimulatedNode own = swarm.nodes().getFirst();
        swarm.nodes().stream()
                .skip(3)
                .filter(node -> node.rack().equals(own.rack()))
                .forEach(swarm::start);
        swarm.inSeconds(2, () -> own.slowerUpload(slowdown));

        assertThat(swarm.runUntil(100, () -> swarm.doneCount() == 4))
                .as(swarm.describe())
                .isTrue();
        assertThat(swarm.slowestSeconds() / scenario.idealSeconds()).isLessThan(overIdeal);
        assertThat((double) own.uploadedBytes() / scenario.bytes()).isGreaterThanOrEqualTo(ownCopies);
        assertThat(swarm.egress()).isLessThan(0.01);
    }

    @Test
    void leasesOnFastLinksDoNotWaitForATick() {
        assertThat(new Fleet(20, 1, 0, 1, 100_000, 6, 128 * MIB, 0, 1).run().seconds())
                .isLessThan(0.4);
    }

    @ParameterizedTest
    @CsvSource({"0, 24, 4, 1.7", "0, 6, 16, 1.7", "1, 24, 4, 1.35"})
    void smallShardsAreRelayedOnSlowLinks(int holders, int shards, int mib, double overIdeal) {
        assertThat(new Fleet(8, holders, 0, 1, 80, shards, mib * MIB, 0, 1)
                        .run()
                        .overIdeal())
                .isLessThan(overIdeal);
    }

    @ParameterizedTest
    @CsvSource({"0, 1", "0, 2", "0.3, 3", "0.3, 4"})
    void smallLayersKeepSlowLinksBusyAndNoPullerReadsMostOfThem(double headStartSeconds, long seed) {
        Scenario scenario =
                Scenario.of(8, 96 * MIB).link(10_000_000).origin(10_000_000).seed(seed);
        SwarmSimulation swarm = new SwarmSimulation(scenario).withShards(24, 3).withReadAhead();
        swarm.start(swarm.nodes().getFirst());
        swarm.inSeconds(headStartSeconds, () -> swarm.nodes().stream().skip(1).forEach(swarm::start));

        assertThat(swarm.runUntilHealthyAreDone(60)).as(swarm.describe()).isTrue();
        assertThat(swarm.slowestSeconds() / scenario.idealSeconds()).isLessThan(1.35);
        assertThat(swarm.nodes()).allMatch(node -> node.originBytes() < 32 * MIB);
        assertThat(swarm.egress()).isLessThan(1.02);
    }

    @Test
    void smallLayersOnBusyLinksDoNotEachProbeTheOrigin() {
        assertThat(new Fleet(14, 0, 0, 1, 20, 24, 4 * MIB, 0, 1).run().copies()).isLessThan(1.03);
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3, 4, 8, 31})
    void zonesDoNotWaitForPullersThatHaveFinished(long seed) {
        assertThat(new Fleet(12, 1, 0, 2, 10_000, 16, 4 * MIB, 0, seed).run().seconds())
                .isLessThan(0.9);
    }

    @Test
    void blobsShareTheirConnections() {
        assertThat(new Fleet(100, 0, 0, 1, 1_000, 12, 2 * MIB, 0, 1).run().handshakesPerNode())
                .isLessThan(50);
    }

    @ParameterizedTest
    @ValueSource(longs = {3, 5, 7, 28, 55, 59, 69, 72, 74, 207, 346})
    void seededShapeMeetsTheGoal(long seed) {
        assertThat(Fleet.random(seed).run()).as("%s", Fleet.random(seed)).matches(Fleet.Result::isGood);
    }

    /** In shape 264, the holder's own rack reads more than its share at first, and little later. The others have many blobs to probe. */
    @ParameterizedTest
    @ValueSource(longs = {264, 278, 318})
    void healthyHolderOnSlowLinksIsNotLeftForTheOrigin(long seed) {
        assertThat(Fleet.random(seed).run().copies()).isLessThan(0.01);
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3})
    void secondZoneAppearsDuringAPull(long seed) {
        SwarmSimulation swarm = new SwarmSimulation(Scenario.of(12, 256 * MIB).seed(seed)).startInWaves(2, 1);
        swarm.inSeconds(0.5, () -> swarm.withZones(2));

        assertThat(swarm.runUntilHealthyAreDone(10)).as(swarm.describe()).isTrue();
        assertThat(swarm.egress()).isLessThan(1.2);
    }

    @Test
    void theFirstPullerGivesUpItsLongLeasesWhenOthersJoin() {
        SwarmSimulation swarm =
                new SwarmSimulation(Scenario.of(14, 96 * MIB).link(2_500_000).origin(2_500_000));
        SimulatedNode first = swarm.nodes().getFirst();
        swarm.start(first);
        swarm.inSeconds(1, () -> swarm.nodes().stream().skip(1).forEach(swarm::start));

        assertThat(swarm.runUntil(60, () -> swarm.doneCount() == 14))
                .as(swarm.describe())
                .isTrue();
        assertThat(first.originBytes()).isLessThan(16 * MIB);
        assertThat(swarm.egress()).isLessThan(1.05);
    }
}
