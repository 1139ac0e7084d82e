package ringpull.cluster.swarm;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.cluster.swarm.sim.Scenario;
import ringpull.cluster.swarm.sim.SwarmSimulation;

/** One of four pullers receives at 10 Gbit/s, and sends more slowly. */
class SlowSenderTest {
    @ParameterizedTest
    @CsvSource({"10, 8", "100, 11"})
    void theOthersWaitOnlyForABoundedBacklog(int slowdown, int delaySeconds) {
        Scenario scenario = Scenario.of(4, 8_000L << 20)
                .link(10 * Scenario.GIGABIT)
                .origin(5 * Scenario.GIGABIT)
                .rtt(0.1);
        SwarmSimulation swarm = new SwarmSimulation(scenario).startAll();
        swarm.nodes().getLast().slowerUpload(slowdown);

        assertThat(swarm.runUntil(scenario.idealSeconds() + delaySeconds, () -> swarm.doneCount() == 4))
                .as(swarm.describe())
                .isTrue();
        assertThat(swarm.egress()).isLessThan(1.15);
    }
}
