package ringpull.cluster.swarm;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.Simulation;
import ringpull.cluster.swarm.sim.Scenario;
import ringpull.cluster.swarm.sim.SimulatedNode;
import ringpull.cluster.swarm.sim.SwarmSimulation;

/** Simulated swarms whose origin fails, or answers late. */
@Simulation
class TroubledOriginTest {
    private static final long MIB = 1 << 20;
    private static final int BLOBS = 4;

    /** A pause holds for all nodes only after a second one has failed, and a third may have begun by then. */
    private static final int FIRST_ATTEMPTS = 3 * BLOBS;

    /** The probes of the first two minutes. */
    private static final int PROBES = 16;

    private static void assertDone(SwarmSimulation swarm, double withinSeconds) {
        assertThat(swarm.runUntil(withinSeconds, swarm::allDone))
                .as(swarm.describe())
                .isTrue();
        assertThat(swarm.nodes()).allMatch(node -> node.alone().isEmpty());
    }

    @ParameterizedTest
    @CsvSource({"3, 0", "200, 0", "200, 5"})
    void aLastingFaultGetsTheFirstAttemptsAndAFewProbes(int nodes, int racks) {
        SwarmSimulation swarm = new SwarmSimulation(Scenario.of(nodes, 8 * MIB).racks(racks))
                .withShards(BLOBS, BLOBS)
                .startAll();
        swarm.origin().busyShare(1);

        assertThat(swarm.runUntil(120, swarm::allDone)).isFalse();

        assertThat(swarm.origin().requests()).isBetween((long) PROBES - 2, (long) FIRST_ATTEMPTS + PROBES + racks);
        swarm.origin().busyShare(0);
        assertDone(swarm, 140);
        assertThat(swarm.egress()).as("one chunk more for each rack").isLessThan(1.05 + racks / 32.0);
    }

    @ParameterizedTest
    @CsvSource({"3, 9, 2", "200, 9, 2", "200, 60, 3"})
    void aSlowOriginKeepsItsFirstRequest(int nodes, int delaySeconds, int requests) {
        SwarmSimulation swarm = new SwarmSimulation(Scenario.of(nodes, 4 * MIB)).startAll();
        swarm.origin().delay(delaySeconds);

        assertDone(swarm, delaySeconds + 3);

        assertThat(swarm.origin().requests()).isEqualTo(requests);
        assertThat(swarm.egress()).isLessThan(1.05);
    }

    @Test
    void aLargeBlobLeavesASlowOriginAboutOnce() {
        SwarmSimulation swarm = new SwarmSimulation(Scenario.of(6, 200 * MIB)).startAll();
        swarm.origin().delay(9);

        assertDone(swarm, 200);

        assertThat(swarm.egress()).isLessThan(1.15);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aPullerWhoseRequestVanishesIsReplacedAsSoonAsADeadOne(boolean dies) {
        SwarmSimulation swarm = new SwarmSimulation(Scenario.of(8, 4 * MIB)).startAll();
        List<SimulatedNode> first = new ArrayList<>();
        swarm.origin().loseRequestsOf(node -> first.isEmpty() ? first.add(node) : first.contains(node));
        if (dies) {
            swarm.silentDeaths();
            swarm.inSeconds(1, () -> swarm.kill(first.getFirst()));
        }

        assertDone(swarm, 7);

        assertThat(swarm.origin().requests()).isEqualTo(2);
    }
}
