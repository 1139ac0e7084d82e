package ringpull.cluster.swarm;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.Simulation;
import ringpull.cluster.swarm.sim.Scenario;
import ringpull.cluster.swarm.sim.SwarmSimulation;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;

/** Swarms in virtual time whose racks are joined by unlimited links. */
@Simulation
class RacksTest {
    private static final long MIB = 1 << 20;

    private static SwarmSimulation completed(SwarmSimulation swarm) {
        assertThat(swarm.runUntil(60, () -> swarm.doneCount() > 0 && swarm.pending() == 0 && swarm.allDone()))
                .as(swarm.describe())
                .isTrue();
        return swarm;
    }

    /** In racks of one node, a node that tries a second origin stream has twice as much to upload, and a short pull cannot even that out. */
    @ParameterizedTest
    @CsvSource({
        "49, 6, 1, 4096, 100, 1.5",
        "10, 3, 1, 1024, 10, 1.5",
        "13, 6, 1, 512, 1, 1.5",
        "8, 8, 0, 256, 1, 2.3",
        "6, 3, 0, 256, 1, 1.5"
    })
    void rackNamesCostLittleTimeAndOneCopyEntersEachRack(
            int nodes, int racks, int holders, int mebibytes, int gigabits, double overIdeal) {
        long link = gigabits * Scenario.GIGABIT;
        Scenario scenario = Scenario.of(nodes, mebibytes * MIB)
                .racks(racks)
                .link(link)
                .origin(link)
                .rtt(0.1)
                .seed(2);

        SwarmSimulation swarm =
                completed(new SwarmSimulation(scenario).withHolders(holders).startAll());

        assertThat(swarm.slowestSeconds() * link / scenario.bytes()).isLessThan(overIdeal);
        assertThat(swarm.egress() + swarm.holderEgress()).isLessThan(1.15);
        assertThat((double) swarm.links().betweenMembers() / scenario.bytes()).isLessThan(1.02 * racks);
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3, 4})
    void racksTakeOverTheOriginLeasesOfADeadRack(long seed) {
        SwarmSimulation swarm =
                new SwarmSimulation(Scenario.of(18, 128 * MIB).racks(3).seed(seed)).startAll();
        swarm.inSeconds(
                0.5,
                () -> swarm.nodes().stream()
                        .filter(node -> node.rack().equals("rack1"))
                        .forEach(swarm::kill));

        assertThat(completed(swarm).egress()).isLessThan(1.15);
        assertThat((long) swarm.makespan())
                .as("no lease waited for its timeout")
                .isLessThan(Timeouts.STANDARD.of(Wait.CROSS_RACK_STALL).toSeconds());
    }
}
