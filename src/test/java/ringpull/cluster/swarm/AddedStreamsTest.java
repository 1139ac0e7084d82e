package ringpull.cluster.swarm;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.cluster.swarm.SwarmLimits.MILLIS;
import static ringpull.cluster.swarm.SwarmLimits.SECONDS;
import static ringpull.cluster.swarm.TestRing.digest;
import static ringpull.cluster.swarm.TestRing.member;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntToDoubleFunction;
import org.junit.jupiter.api.Test;
import ringpull.cluster.ring.MemberId;

/** The leases that a home grants to pullers which ask for many origin streams. */
class AddedStreamsTest {
    private static final long STEP_NANOS = 100 * MILLIS;

    private final TestRing ring = new TestRing(1);
    private final Map<MemberId, List<RunLease>> leases = new HashMap<>();
    private final Map<Long, Double> received = new HashMap<>();
    private int chunks = 200_000;
    private int slots = 4;
    private int streamsMost;

    private int streams() {
        return leases.values().stream().mapToInt(List::size).sum();
    }

    /** @param chunksPerSecond the rate of one stream, given the number of streams */
    private void run(int pullers, int wanted, int seconds, IntToDoubleFunction chunksPerSecond) {
        for (long nanos = 0; nanos < seconds * SECONDS; nanos += STEP_NANOS) {
            double rate = chunksPerSecond.applyAsDouble(Math.max(1, streams()));
            for (int i = 0; i < pullers; i++) {
                List<RunLease> held = new ArrayList<>();
                for (RunLease lease : leases.getOrDefault(member(i), List.of())) {
                    double sum = received.merge(lease.id(), rate * STEP_NANOS / SECONDS, Double::sum);
                    int next = Math.min(lease.end(), lease.first() + (int) sum);
                    held.add(new RunLease(lease.id(), lease.kind(), lease.first(), next, lease.end(), 0));
                }
                TestReport report = TestReport.of(digest(1), member(i))
                        .nonce(ring.now())
                        .chunks(chunks)
                        .wants("registry.test/app", slots)
                        .demands(wanted, (long) (SECONDS / rate))
                        .holds(held)
                        .ended(held.stream()
                                .filter(lease -> lease.next() == lease.end())
                                .map(RunLease::id)
                                .toList());
                learn(ring.hears(member(i), report.build()));
            }
            learn(ring.passes(STEP_NANOS));
            streamsMost = Math.max(streamsMost, streams());
        }
    }

    private void learn(List<SwarmEffect> effects) {
        for (SwarmEffect effect : effects) {
            if (effect instanceof SwarmEffect.Send(MemberId to, PullMessage.Grant grant)) {
                leases.put(to, grant.leases());
            }
        }
    }

    @Test
    void aPullerGetsTheStreamsThatItAsksForWithLeasesOfASecond() {
        run(1, 64, 3, _ -> 100);

        assertThat(leases.get(member(0))).hasSize(64).allMatch(lease -> lease.end() - lease.first() == 100);
    }

    @Test
    void pullersWithoutADemandGetFourStreams() {
        run(1, 0, 3, _ -> 100);

        assertThat(streamsMost).isEqualTo(4);
    }

    @Test
    void manyPullersReachTheLimitOfTheRingWhileEachStreamKeepsItsRate() {
        run(8, 1, 1, _ -> 20);

        run(8, 64, 6, _ -> 20);

        assertThat(streamsMost).isEqualTo(256);
    }

    @Test
    void pullersCannotAddStreamsToTakeBandwidthFromEachOther() {
        run(8, 1, 1, streams -> 200.0 / streams);

        run(8, 64, 15, streams -> 200.0 / streams);

        assertThat(streamsMost).isLessThanOrEqualTo(2 * SwarmLimits.STREAMS_PER_BLOB);
        assertThat(streams()).isLessThanOrEqualTo(SwarmLimits.STREAMS_PER_BLOB);
    }

    @Test
    void leasesThatWereMeantForFewStreamsDoNotDelayTheEnd() {
        chunks = 512;
        run(1, 0, 1, _ -> 1);

        run(1, 64, 35, _ -> 1);

        assertThat(streams()).isZero();
    }

    @Test
    void theOnlyStreamOfABlobNeedsFewRequests() {
        chunks = 2_000;
        slots = 1;

        run(1, 1, 22, _ -> 100);

        assertThat(streams()).isZero();
        assertThat(received).hasSizeBetween(1, 4);
    }
}
