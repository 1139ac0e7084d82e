package ringpull.cluster.swarm;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.Simulation;
import ringpull.cluster.swarm.sim.Fleet;
import ringpull.cluster.swarm.sim.Scenario;
import ringpull.cluster.swarm.sim.SwarmSimulation;

/** The first holder sends 2.5 MB/s and would need 100 s. The origin and all other nodes are fifty times faster. */
@Simulation
class SlowHoldersTest {
    private static final long BYTES = 250_000_000;

    private static SwarmSimulation swarm(int pullers, int holders, int racks) {
        SwarmSimulation swarm = new SwarmSimulation(
                        Scenario.of(pullers + holders, BYTES).racks(racks))
                .withHolders(holders)
                .startAll();
        swarm.nodes().getFirst().slowerUpload(50);
        return swarm;
    }

    private static void assertDoneWithin(int seconds, SwarmSimulation swarm) {
        assertThat(swarm.runUntilHealthyAreDone(seconds)).as(swarm.describe()).isTrue();
        assertThat(swarm.nodes()).allMatch(node -> node.alone().isEmpty());
    }

    @ParameterizedTest
    @CsvSource({"1, 0", "8, 0", "18, 3"})
    void originReplacesTheHolderOnceForTheSwarm(int pullers, int racks) {
        SwarmSimulation swarm = swarm(pullers, 1, racks);

        assertDoneWithin(12, swarm);
        assertThat(swarm.egress()).isLessThan(1.02);
    }

    @Test
    void otherHoldersComeBeforeTheOrigin() {
        SwarmSimulation swarm = swarm(1, 3, 0);

        assertDoneWithin(3, swarm);
        assertThat(swarm.egress()).isZero();
    }

    @Test
    void holderIsUsedAgainIfTheOriginFails() {
        SwarmSimulation swarm = swarm(3, 1, 0);
        assertThat(swarm.runUntil(10, () -> swarm.egress() > 0.1)).isTrue();
        swarm.origin().refuse();

        assertDoneWithin(120, swarm);
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 8})
    void smallGainCostsTheOriginLessThanOnePercent(int pullers) {
        SwarmSimulation swarm = new SwarmSimulation(
                        Scenario.of(pullers + 1, BYTES).link(15_000_000))
                .withHolders(1)
                .startAll();
        swarm.nodes().getFirst().slowerUpload(3);

        assertDoneWithin(60, swarm);
        assertThat(swarm.egress()).isBetween(0.001, 0.01);
    }

    /** The faster origin passes the first probe, and fails the larger one because of its latency. */
    @ParameterizedTest
    @ValueSource(doubles = {3, 4.6})
    void shardsDoNotRepeatProbesWithoutAGain(double originGbit) {
        Fleet.Result result = Fleet.run(
                "pullers=1 holders=1 holder_gbit=1 shards=16 mib=1024 origin_ms=100 origin_gbit=" + originGbit);

        assertThat(result.copies()).isLessThan(0.01);
        assertThat(result.originRequests()).isLessThanOrEqualTo(10L * SwarmLimits.STREAMS_PER_BLOB);
    }

    /** This holder is faster than one connection to the origin, and would need 17 s for each shard. */
    @ParameterizedTest
    @CsvSource({"1, 1, 12", "4, 2, 12", "2, 8, 25"})
    void holderIsComparedWithManyStreams(int pullers, int shards, double seconds) {
        Fleet.Result result =
                Fleet.run("holders=1 holder_gbit=1 origin_gbit=10 pullers=" + pullers + " shards=" + shards);

        assertThat(result.seconds()).isLessThan(seconds);
        assertThat(result.copies()).isLessThan(1);
    }
}
