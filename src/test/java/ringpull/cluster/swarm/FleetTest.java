package ringpull.cluster.swarm;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.Simulation;
import ringpull.cluster.swarm.sim.Fleet;
import ringpull.cluster.swarm.sim.Scenario;
import ringpull.cluster.swarm.sim.Shape;
import ringpull.cluster.swarm.sim.SimulatedNode;
import ringpull.cluster.swarm.sim.SwarmSimulation;

/** Whole jobs on fast and slow links, in zones, and with slow nodes, in virtual time. */
@Simulation
class FleetTest {
    private static final long MIB = 1 << 20;

    @ParameterizedTest
    @ValueSource(
            strings = {"pullers=14", "pullers=14 spread=2", "pullers=24", "pullers=20 holders=1", "pullers=18 racks=3"})
    void slowLinksDoNotMultiplyTheWork(String shape) {
        Fleet.Result result = Fleet.run("gbit=0.02 origin_gbit=0.02 shards=1 mib=96 " + shape);

        assertThat(result.copies() + result.holderCopies()).isLessThan(1.1);
        assertThat(result.alone()).isZero();
    }

    @Test
    void aFewNodesFillTheirLinksWithEightShardsAtOnce() {
        assertThat(Fleet.run("pullers=5 holders=1 gbit=100 shards=8").overIdeal())
                .isLessThan(1.15);
    }

    @Test
    void addedStreamsFillTheLinkOfAnOriginThatLimitsEachConnection() {
        assertThat(Fleet.run("pullers=2 shards=1 origin_gbit=2 stream_gbit=0.1").overIdeal())
                .as("four streams would take five times the ideal")
                .isLessThan(1.6);
    }

    @Test
    void everyBlobOfABusyRegistryGetsAStream() {
        Fleet.Result result = Fleet.run("pullers=20 jobs=10 shards=8 mib=32 origin_gbit=1");

        assertThat(result.alone()).isZero();
        assertThat(result.copies()).isLessThan(1.05);
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3})
    void lateStartersReadFromTheirOwnZone(int seed) {
        assertThat(Fleet.run("pullers=18 holders=1 zones=3 spread=20 gbit=10 shards=1 seed=" + seed)
                        .zoneCopies())
                .isLessThan(1.15);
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
        Fleet.Result result =
                Fleet.run("pullers=36 zones=3 gbit=1 origin_gbit=1 mib=256 racks=" + racks + " holders=" + holders);

        assertThat(result.zoneCopies()).isBetween(1.0, 1.2);
        assertThat(result.overIdeal()).isLessThan(overIdeal);
    }

    @ParameterizedTest
    @CsvSource({"12, 0, 1", "12, 1, 1", "24, 0, 3"})
    void slowPullerDoesNotDelayTheOthers(int pullers, int holders, int zones) {
        Fleet.Result result = Fleet.run("gbit=1 origin_gbit=1 shards=1 mib=512 slow=1 pullers=" + pullers + " holders="
                + holders + " zones=" + zones);

        assertThat(result.overIdeal()).isLessThan(1.3);
        assertThat(result.copies() + result.holderCopies()).isLessThan(1.1);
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
        assertThat(Fleet.run("pullers=20 holders=1 gbit=100 shards=6 mib=128 at_once=3")
                        .seconds())
                .isLessThan(0.4);
    }

    @Test
    void smallLayersOnBusyLinksDoNotEachProbeTheOrigin() {
        assertThat(Fleet.run("pullers=14 gbit=0.02 origin_gbit=0.02 shards=24 mib=4 at_once=3")
                        .copies())
                .isLessThan(1.03);
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3, 4, 8, 31})
    void zonesDoNotWaitForPullersThatHaveFinished(long seed) {
        assertThat(Fleet.run("pullers=12 holders=1 zones=2 gbit=10 shards=16 mib=4 at_once=3 seed=" + seed)
                        .seconds())
                .isLessThan(0.9);
    }

    @Test
    void blobsShareTheirConnections() {
        assertThat(Fleet.run("pullers=100 gbit=1 origin_gbit=1 shards=12 mib=2 at_once=3")
                        .handshakesPerNode())
                .isLessThan(50);
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3})
    void seededShapeMeetsTheGoal(long seed) {
        assertThat(Fleet.run(Shape.random(seed))).as("%s", Shape.random(seed)).matches(Fleet.Result::isGood);
    }

    @ParameterizedTest
    @ValueSource(strings = {"pullers=1 gbit=1", "pullers=4 gbit=1", "pullers=9 racks=3 gbit=0.05 shards=4 mib=96"})
    void healthyHolderIsNotLeftForAFastOrigin(String shape) {
        assertThat(Fleet.run("holders=1 origin_gbit=25 " + shape).copies()).isLessThan(0.01);
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3})
    void secondZoneAppearsDuringAPull(long seed) {
        SwarmSimulation swarm = new SwarmSimulation(Scenario.of(12, 256 * MIB).seed(seed)).startInWaves(2, 1);
        swarm.inSeconds(0.5, () -> swarm.withZones(2));

        assertThat(swarm.runUntilHealthyAreDone(10)).as(swarm.describe()).isTrue();
        assertThat(swarm.egress()).isLessThan(1.2);
    }
}
