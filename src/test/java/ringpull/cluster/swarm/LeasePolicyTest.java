package ringpull.cluster.swarm;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.cluster.swarm.TestRing.MILLIS;
import static ringpull.cluster.swarm.TestRing.digest;
import static ringpull.cluster.swarm.TestRing.member;
import static ringpull.cluster.swarm.TestRing.messages;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;

/** The leases that a home grants to a puller. */
class LeasePolicyTest {

    private final TestRing ring = new TestRing(1);
    private final Digest digest = digest(1);

    private TestReport of(int puller) {
        return TestReport.of(digest, member(puller)).chunks(2_000).wants("registry.test/team/model", 1);
    }

    /** Returns the puller's leases after its report. */
    private List<RunLease> report(TestReport report) {
        PullMessage.Report message = report.build();
        return messages(ring.hears(message.route().puller(), message), PullMessage.Grant.class)
                .getLast()
                .leases();
    }

    private List<RunLease> complete(RunLease lease) {
        return report(of(0).have(new ChunkRun(0, lease.end())).ended(List.of(lease.id())));
    }

    @Test
    void leasesStartShortGrowToASecondAndShrinkAtTheEnd() {
        List<Integer> lengths = new ArrayList<>();
        for (List<RunLease> held = report(of(0));
                !held.isEmpty() && lengths.size() < 100;
                held = complete(held.getFirst())) {
            lengths.add(held.getFirst().end() - held.getFirst().first());
            ring.passes(10 * MILLIS * lengths.getLast());
        }

        assertThat(lengths).startsWith(8, 16, 48, 100, 100);
        assertThat(lengths.subList(3, lengths.size()).reversed()).isSorted();
        assertThat(lengths.get(lengths.size() - 2)).isEqualTo(10);
    }

    @Test
    void pullerWaitsWhileOtherBlobsHaveAllStreamsOfTheRegistry() {
        for (int blob = 2; blob < 2 + 512; blob++) {
            ring.hears(member(1), new PullMessage.Need("registry.test", digest(blob), 16, 0, 0, member(1)));
        }
        report(of(0));
        ring.passes(100 * MILLIS);

        PullMessage.Grant grant = messages(ring.hears(member(2), of(2).build()), PullMessage.Grant.class)
                .getLast();

        assertThat(grant.leases()).isEmpty();
        assertThat(grant.advice()).isEqualTo(PullMessage.OriginAdvice.WAIT);
    }
}
