package ringpull.cluster.swarm;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.cluster.swarm.TestRing.SECONDS;
import static ringpull.cluster.swarm.TestRing.digest;
import static ringpull.cluster.swarm.TestRing.member;
import static ringpull.cluster.swarm.TestRing.messages;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.swarm.RunLease.Kind;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;

/** A puller whose home says what cannot be, and one that hears from others as if they were its home. */
class FalseGrantsTest {
    private static final Digest BLOB = digest(1);
    private static final int CHUNKS = 5;
    private static final MemberId HOME = member(1);

    private final TestRing ring = new TestRing(1);

    @BeforeEach
    void begin() {
        ring.order(HOME, ring.self);
    }

    private PullMessage.Report starts(long sizeBytes) {
        return messages(
                        ring.happens(
                                new SwarmEvent.Start(BLOB, 1, "registry.test/image", sizeBytes, HolderSet.NONE, true)),
                        PullMessage.Report.class)
                .getFirst();
    }

    private static PullMessage.Grant grant(PullMessage.Report report, long sizeBytes, RunLease... leases) {
        return grant(report, sizeBytes, List.of(), leases);
    }

    private static PullMessage.Grant grant(
            PullMessage.Report report, long sizeBytes, List<MemberId> neighbours, RunLease... leases) {
        return new PullMessage.Grant(
                BLOB,
                "",
                report.registered().nonce(),
                sizeBytes,
                List.of(leases),
                neighbours,
                new PullerCounts(1, 0, 0),
                SECONDS,
                List.of(),
                List.of(),
                false,
                List.of(),
                PullMessage.OriginAdvice.NONE,
                Optional.empty());
    }

    private static List<ChunkRun> readFromOrigin(List<SwarmEffect> effects) {
        return effects.stream()
                .filter(SwarmEffect.ReadOrigin.class::isInstance)
                .map(effect -> ((SwarmEffect.ReadOrigin) effect).run())
                .toList();
    }

    /** Also before the file is open, and whatever comes after that. */
    @ParameterizedTest
    @CsvSource({"0, 5, true", "0, 9, true", "3, 4194304, true", "5, 8, false", "4194296, 4194304, false"})
    void ofALeaseOnlyWhatLiesInTheBlobIsRead(int first, int end, boolean inside) {
        PullMessage.Report report = starts(CHUNKS * (long) Chunk.SIZE_BYTES);

        List<SwarmEffect> effects =
                ring.hears(HOME, grant(report, -1, new RunLease(7, Kind.ORIGIN, first, first, end, 0)));

        assertThat(readFromOrigin(effects)).isEqualTo(inside ? List.of(new ChunkRun(first, CHUNKS)) : List.of());
        ring.happens(new SwarmEvent.Opened(BLOB, List.of()));
        assertThat(messages(ring.passes(2 * SECONDS), PullMessage.Report.class))
                .isNotEmpty()
                .allSatisfy(next -> assertThat(next.leases().active()).allMatch(lease -> lease.end() <= CHUNKS));
    }

    /** The named member may have left the swarm, and would be named again in each grant. */
    @Test
    void readsFromAHolderContinueUntilANamedNeighbourAnswers() {
        PullMessage.Report report = starts(CHUNKS * (long) Chunk.SIZE_BYTES);
        ring.happens(new SwarmEvent.Opened(BLOB, List.of()));
        ring.happens(new SwarmEvent.HoldersChanged(BLOB, new HolderSet(Map.of(member(2), 0), 1)));
        assertThat(ring.hears(HOME, grant(report, -1))).anyMatch(SwarmEffect.ReadHolder.class::isInstance);

        assertThat(ring.hears(HOME, grant(report, -1, List.of(member(3)))))
                .singleElement()
                .isInstanceOf(SwarmEffect.Send.class);
        assertThat(ring.hears(member(3), new PullMessage.Hello(BLOB, false, List.of(), List.of(), 0)))
                .anyMatch(SwarmEffect.Cancel.class::isInstance);
    }

    /** The origin says in the end that the blob is smaller than the lease. */
    @Test
    void theFirstLeaseMayEndBehindTheBlob() {
        PullMessage.Report report = starts(-1);
        RunLease first = new RunLease(7, Kind.ORIGIN, 0, 0, 8, 0);

        assertThat(readFromOrigin(ring.hears(HOME, grant(report, -1, first)))).containsExactly(new ChunkRun(0, 8));
        ring.happens(new SwarmEvent.Sized(BLOB, 465));
        ring.happens(new SwarmEvent.Opened(BLOB, List.of()));
        List<SwarmEffect> received = ring.happens(new SwarmEvent.ChunksReceived(BLOB, 7, 0, false));
        assertThat(received).contains(new SwarmEffect.Attest(BLOB, 0));

        PullMessage.Report next =
                messages(ring.passes(SECONDS), PullMessage.Report.class).getLast();
        RunLease again = new RunLease(8, Kind.ORIGIN, 0, 0, 8, 0);
        assertThat(readFromOrigin(ring.hears(HOME, grant(next, -1, again)))).isEmpty();
    }

    @Test
    void whileTheSizeIsNotKnownNobodyReadsInMidBlob() {
        PullMessage.Report report = starts(-1);

        assertThat(readFromOrigin(ring.hears(HOME, grant(report, -1, new RunLease(7, Kind.ORIGIN, 100, 100, 108, 0)))))
                .isEmpty();
    }

    @ParameterizedTest
    @ValueSource(longs = {0, Chunk.BLOB_BYTES_MAX + 1})
    void aSizeThatTheBlobCannotHaveIsNotHeard(long sizeBytes) {
        assertThat(ring.hears(HOME, grant(starts(-1), sizeBytes)))
                .noneMatch(effect -> effect instanceof SwarmEffect.Open || effect instanceof SwarmEffect.Present);
    }

    @Test
    void onlyAHomeGrantsLeases() {
        PullMessage.Grant grant = grant(starts(-1), -1, new RunLease(7, Kind.ORIGIN, 0, 0, 8, 0));

        assertThat(readFromOrigin(ring.hears(member(2), grant))).isEmpty();
        assertThat(readFromOrigin(ring.hears(HOME, grant))).hasSize(1);
    }

    @Test
    void leasedChunksAreReadFromAHolderWhenTheHomeChangesTheSize() {
        long sizeBytes = CHUNKS * (long) Chunk.SIZE_BYTES;
        PullMessage.Report report = starts(sizeBytes);
        ring.happens(new SwarmEvent.Opened(BLOB, List.of()));
        ring.hears(HOME, grant(report, sizeBytes, new RunLease(7, Kind.ORIGIN, 0, 0, CHUNKS, 0)));
        ring.happens(new SwarmEvent.HoldersChanged(BLOB, new HolderSet(Map.of(member(2), 1), 0)));

        List<SwarmEffect> effects = ring.hears(HOME, grant(report, 2 * sizeBytes));

        assertThat(effects)
                .contains(new SwarmEffect.Cancel(BLOB, 7))
                .filteredOn(SwarmEffect.ReadHolder.class::isInstance)
                .extracting(effect -> ((SwarmEffect.ReadHolder) effect).run())
                .containsExactly(new ChunkRun(0, CHUNKS));
    }
}
