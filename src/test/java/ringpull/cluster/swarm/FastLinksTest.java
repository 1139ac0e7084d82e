package ringpull.cluster.swarm;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.LongRun;
import ringpull.cluster.swarm.sim.Scenario;
import ringpull.cluster.swarm.sim.SwarmSimulation;

/** Swarms in virtual time, on links that are faster than one connection. */
class FastLinksTest {
    private static Scenario scenario(int nodes, long gib, long gbit) {
        return Scenario.of(nodes, gib << 30).link(gbit * Scenario.GIGABIT).rtt(0.1);
    }

    /** Runs a swarm, and returns the time of its slowest node divided by the time of one copy at the link's rate. */
    private static double makespan(SwarmSimulation swarm, Scenario scenario) {
        assertThat(swarm.runUntil(60, () -> swarm.pending() == 0 && swarm.allDone()))
                .as(swarm.describe())
                .isTrue();
        return swarm.slowestSeconds() * scenario.linkBytes() / scenario.bytes();
    }

    @ParameterizedTest
    @LongRun
    @CsvSource({"4, 10, 100, 1.25, 8", "20, 4, 25, 1.2, 2", "20, 6, 100, 1.25, 2"})
    void aSwarmFillsItsLinksWithLongReads(int pullers, int gib, int gbit, double makespanMax, int chunksPerRead) {
        Scenario scenario = scenario(pullers + 1, gib, gbit);
        SwarmSimulation swarm = new SwarmSimulation(scenario).withHolders(1).startAll();

        assertThat(makespan(swarm, scenario)).isLessThan(makespanMax);
        assertThat(swarm.holderEgress()).isLessThan(1.1);
        assertThat(swarm.reads()).isLessThan((long) pullers * swarm.chunks() / chunksPerRead);
    }

    @ParameterizedTest
    @CsvSource({"1, 50", "3, 100"})
    void onePullerFillsItsLinkWithFewReadsAndEvents(int holders, int gbit) {
        Scenario scenario = scenario(holders + 1, 8, gbit);
        SwarmSimulation swarm =
                new SwarmSimulation(scenario).withHolders(holders).startAll();

        assertThat(makespan(swarm, scenario)).isLessThan(1.1);
        assertThat(swarm.reads()).isLessThan(swarm.chunks() / 24);
        assertThat(swarm.nodes().getLast().events()).isLessThan(swarm.chunks() / 2);
    }

    @Test
    void aSlowHolderDoesNotGetTheLongReadsOfAFastOne() {
        Scenario scenario = scenario(3, 8, 25);
        SwarmSimulation swarm = new SwarmSimulation(scenario).withHolders(2).startAll();
        swarm.nodes().getFirst().slowerUpload(100);

        assertThat(makespan(swarm, scenario))
                .as("eight reads of 32 chunks would take three times the ideal")
                .isLessThan(1.7);
    }
}
