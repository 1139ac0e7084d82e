package ringpull.cluster.swarm;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.cluster.swarm.TestRing.MILLIS;
import static ringpull.cluster.swarm.TestRing.digest;
import static ringpull.cluster.swarm.TestRing.member;
import static ringpull.cluster.swarm.TestRing.messages;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.core.blob.Digest;

/** The leases that a home grants to a small swarm without racks. */
class LeasePolicyTest {
    private static final int PULLERS = 8;

    private final TestRing ring = new TestRing(1);
    private final Digest digest = digest(1);
    private int chunks = 96;

    private TestReport of(int puller) {
        return TestReport.of(digest, member(puller)).chunks(chunks).wants("registry.test/team/model", 1);
    }

    /** Returns the puller's leases after its report. */
    private List<RunLease> report(TestReport report) {
        PullMessage.Report message = report.build();
        return messages(ring.hears(message.puller(), message), PullMessage.Grant.class)
                .getLast()
                .leases();
    }

    private void othersJoin() {
        for (int puller = 1; puller < PULLERS; puller++) {
            report(of(puller));
        }
    }

    private List<RunLease> complete(RunLease lease) {
        return report(of(0).have(new ChunkRun(lease.first(), lease.end())).ended(List.of(lease.id())));
    }

    private static RunLease firstLeaseAt(int next) {
        return new RunLease(1, RunLease.Kind.ORIGIN, 0, next, 8, 0);
    }

    @ParameterizedTest
    @CsvSource({"100, 8", "1000, 2"})
    void firstLeaseIsShortenedOnlyIfItIsSlow(long millis, int end) {
        report(of(0).holds(List.of(firstLeaseAt(0))));
        othersJoin();
        ring.passes(millis * MILLIS);

        assertThat(report(of(0).holds(List.of(firstLeaseAt(1)))))
                .extracting(RunLease::end)
                .containsExactly(end);
    }

    @Test
    void pullerThatHasReadPastItsShortenedLeaseGetsANewOne() {
        report(of(0).holds(List.of(firstLeaseAt(0))));
        report(of(1));
        report(of(2));
        ring.passes(1_000 * MILLIS);
        report(of(0).holds(List.of(firstLeaseAt(1))));

        assertThat(report(of(0).holds(List.of(firstLeaseAt(6)))))
                .singleElement()
                .matches(lease -> lease.id() != 1);
    }

    @Test
    void pullerWithABacklogWaitsUntilMostOthersHaveItsChunk() {
        RunLease lease = report(of(0)).getFirst();
        othersJoin();
        ring.passes(1_000 * MILLIS);

        assertThat(complete(lease)).isEmpty();

        for (int puller = 1; puller <= PULLERS / 2; puller++) {
            report(of(puller).have(new ChunkRun(lease.first(), lease.end())));
        }
        assertThat(complete(lease)).hasSize(1);
    }

    @Test
    void pullerDoesNotWaitWhileTheOtherLeasesAreFast() {
        RunLease lease = report(of(0)).getFirst();
        othersJoin();
        ring.passes(100 * MILLIS);

        assertThat(complete(lease)).hasSize(1);
    }

    @ParameterizedTest
    @CsvSource({"96, true, 3", "1024, true, 8", "96, false, 12"})
    void slowLeasesCoverASmallPartOfTheBlobIfTheLinksMayBeTheCause(
            int blobChunks, boolean isHomePulling, int leaseChunks) {
        chunks = blobChunks;
        if (isHomePulling) {
            ring.happens(new SwarmEvent.Start(digest(2), 1, "registry.test/other", -1, HolderSet.NONE, true));
        }
        RunLease lease = report(of(0)).getFirst();
        report(of(1));
        report(of(2));
        ring.passes(2_000 * MILLIS);

        RunLease next = complete(lease).getFirst();

        assertThat(next.end() - next.first()).isEqualTo(leaseChunks);
    }
}
