package ringpull.cluster.swarm;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.cluster.swarm.TestRing.MILLIS;
import static ringpull.cluster.swarm.TestRing.SECONDS;
import static ringpull.cluster.swarm.TestRing.digest;
import static ringpull.cluster.swarm.TestRing.member;
import static ringpull.cluster.swarm.TestRing.messages;
import static ringpull.cluster.swarm.TestRing.recipients;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;

/** A puller among neighbours, told event by event: what it asks of whom, and what it tells them. */
class PullerTest {
    private static final Digest BLOB = digest(1);
    private static final int CHUNKS = 400;
    private static final MemberId ONE = member(1);
    private static final MemberId OTHER = member(2);
    private static final MemberId LISTENER = member(3);

    private final TestRing ring = new TestRing(3);
    private final List<SwarmEffect> seen = new ArrayList<>();

    private void happens(SwarmEvent event) {
        seen.addAll(ring.happens(event));
    }

    private void passes(long nanos) {
        seen.addAll(ring.passes(nanos));
    }

    private void starts() {
        ring.order(member(99));
        happens(new SwarmEvent.Start(
                BLOB, 1, "registry.test/image", (long) CHUNKS * Chunk.SIZE_BYTES, HolderSet.NONE, true));
        happens(new SwarmEvent.Opened(BLOB, List.of()));
    }

    @Test
    void grantedLeaseWithoutChunksIsReportedAsEnded() {
        starts();
        long nonce = report().registered().nonce();

        happens(new SwarmEvent.Received(
                member(99),
                new PullMessage.Grant(
                        BLOB,
                        "",
                        nonce,
                        (long) CHUNKS * Chunk.SIZE_BYTES,
                        List.of(new RunLease(7, RunLease.Kind.ORIGIN, 0, 3, 3, 0)),
                        List.of(),
                        new PullerCounts(1, 0, 0),
                        0,
                        List.of(),
                        List.of(),
                        false,
                        List.of(),
                        PullMessage.OriginAdvice.NONE,
                        Optional.empty())));
        passes(40 * SwarmLimits.MILLIS);

        assertThat(report().leases().ended()).containsExactly(7L);
    }

    private void greets(MemberId neighbour, List<ChunkRun> having) {
        happens(new SwarmEvent.Received(neighbour, new PullMessage.Hello(BLOB, true, having, List.of(), 0)));
    }

    private void greetsWithAll(MemberId neighbour) {
        greets(neighbour, List.of(new ChunkRun(0, CHUNKS)));
    }

    private List<SwarmEffect.ReadMember> asked() {
        return seen.stream()
                .filter(SwarmEffect.ReadMember.class::isInstance)
                .map(SwarmEffect.ReadMember.class::cast)
                .toList();
    }

    private List<SwarmEffect.ReadMember> asked(MemberId of) {
        return asked().stream().filter(read -> read.from().equals(of)).toList();
    }

    private void delivers(SwarmEffect.ReadMember read, int chunk) {
        happens(new SwarmEvent.ChunksReceived(BLOB, read.read(), chunk, false));
        happens(new SwarmEvent.Checked(BLOB, chunk, true));
        if (chunk + 1 == read.run().end()) {
            happens(new SwarmEvent.Ended(BLOB, read.read(), SwarmEvent.Outcome.DONE, 0));
        }
    }

    private record Due(long at, SwarmEffect.ReadMember read, int chunk) {}

    /**
     * Neighbours answer after the delay, at a limited total rate. They are all ahead of this puller, so its window is half as wide again
     * as the rate and the delay require.
     */
    @ParameterizedTest
    @CsvSource({"100, 20, 25, 36", "100, 200, 45, 135", "20, 400, 14, 50", "50, 1000, 30, 200", "500, 2000, 60, 264"})
    void whatIsInFlightFollowsTheMeasuredSpeedAndDelay(int delayMillis, int perSecond, int least, int most) {
        starts();
        for (int i = 0; i < 40; i++) {
            greetsWithAll(member(100 + i));
        }
        Queue<Due> onTheWay = new ArrayDeque<>();
        int known = 0;
        int inFlightMost = 0;
        long free = 0;
        int received = 0;
        while (received < CHUNKS) {
            List<SwarmEffect.ReadMember> all = asked();
            for (; known < all.size(); known++) {
                SwarmEffect.ReadMember read = all.get(known);
                for (int chunk = read.run().first(); chunk < read.run().end(); chunk++) {
                    free = Math.max(free + SECONDS / perSecond, ring.now() + delayMillis * MILLIS);
                    onTheWay.add(new Due(free, read, chunk));
                }
            }
            inFlightMost = Math.max(inFlightMost, onTheWay.size());
            while (!onTheWay.isEmpty() && onTheWay.element().at <= ring.now()) {
                Due due = onTheWay.remove();
                delivers(due.read, due.chunk);
                received++;
            }
            passes(MILLIS);
        }

        assertThat(inFlightMost).isBetween(least, most);
    }

    @Test
    void aNeighbourThatFallsSilentIsHedgedAndThenReplaced() {
        starts();
        greetsWithAll(ONE);
        List<SwarmEffect.ReadMember> owed = asked(ONE);
        assertThat(owed).isNotEmpty();
        greetsWithAll(OTHER);
        answers(OTHER, 0);

        passes(500 * MILLIS);

        int[] late = owed.stream()
                .flatMapToInt(
                        read -> IntStream.range(read.run().first(), read.run().end()))
                .toArray();
        assertThat(asked(OTHER))
                .as("a chunk of each stalled read is also requested elsewhere")
                .anyMatch(
                        read -> IntStream.of(late).anyMatch(chunk -> read.run().first() == chunk));
        int reads = asked(ONE).size();
        int already = asked(OTHER).size();
        passes(Timeouts.STANDARD.nanos(Wait.READ_STALL));
        answers(OTHER, already - 1);
        passes(SECONDS);

        assertThat(asked(ONE)).as("nothing more is asked of it").hasSize(reads);
        for (int chunk : late) {
            assertThat(asked(OTHER))
                    .anyMatch(read ->
                            read.run().first() <= chunk && chunk < read.run().end());
        }
        assertThat(seen).contains(new SwarmEffect.Cancel(BLOB, owed.getFirst().read()));
    }

    /** Answers what was asked of a neighbour, from this read on, and what it is asked for that, while there is something. */
    private void answers(MemberId neighbour, int from) {
        for (int i = Math.max(0, from); i < asked(neighbour).size(); i++) {
            SwarmEffect.ReadMember read = asked(neighbour).get(i);
            for (int chunk = read.run().first(); chunk < read.run().end(); chunk++) {
                delivers(read, chunk);
            }
        }
    }

    @ParameterizedTest
    @CsvSource({"0, 320", "2000, 1020"})
    void neighboursHearOfManyChunksAtOnceAndSoonerInAQuickPull(int pulledMillis, int withinMillis) {
        starts();
        greetsWithAll(ONE);
        greets(LISTENER, List.of());
        passes(pulledMillis * MILLIS);
        Deque<Integer> came = new ArrayDeque<>();
        for (int i = 0; i < 10; i++) {
            SwarmEffect.ReadMember read = asked().get(i);
            for (int chunk = read.run().first(); chunk < read.run().end(); chunk++) {
                delivers(read, chunk);
                came.add(chunk);
            }
            passes(2 * MILLIS);
        }
        passes(withinMillis * MILLIS);

        List<PullMessage.Have> haves = messages(seen, PullMessage.Have.class);
        ChunkBits heard = new ChunkBits(CHUNKS);
        haves.forEach(have -> have.runs().forEach(heard::setAll));
        assertThat(came).isNotEmpty().allMatch(heard::get);
        assertThat(recipients(seen, PullMessage.Have.class))
                .as("who has all hears nothing")
                .containsOnly(LISTENER);
        assertThat(haves).as("one at once, and one for all that came after").hasSizeLessThanOrEqualTo(3);
    }

    @Test
    void aNeighbourGetsStatementsOnlyAboutChunksThatItLacks() {
        starts();
        Statement about = new Statement(
                new OriginReading(ONE, 1, 0, new ChunkRun(0, 1), List.of(BLOB), "", false), new byte[0], new byte[0]);
        happens(new SwarmEvent.Received(
                ONE, new PullMessage.Hello(BLOB, true, List.of(about.run()), List.of(about), 0)));
        greets(LISTENER, List.of());
        passes(200 * MILLIS);

        delivers(asked().getFirst(), 0);

        assertThat(seen)
                .contains(
                        new SwarmEffect.Send(ONE, new PullMessage.Have(BLOB, List.of(about.run()), List.of(), 0)),
                        new SwarmEffect.Send(
                                LISTENER, new PullMessage.Have(BLOB, List.of(about.run()), List.of(about), 0)));

        greets(ONE, List.of());

        assertThat(seen.getLast())
                .as("one that has begun anew lacks all")
                .isEqualTo(new SwarmEffect.Send(
                        ONE, new PullMessage.Hello(BLOB, false, List.of(about.run()), List.of(about), 0)));
    }

    @Test
    void aNeighbourThatReliesOnALadderIsReadOnlyByPullersThatTrustIt() {
        starts();
        happens(new SwarmEvent.Received(
                ONE, new PullMessage.Hello(BLOB, true, List.of(new ChunkRun(0, CHUNKS)), List.of(), 7)));
        happens(new SwarmEvent.HoldersChanged(BLOB, new HolderSet(Map.of(), 9)));
        assertThat(asked()).isEmpty();

        happens(new SwarmEvent.HoldersChanged(BLOB, new HolderSet(Map.of(), 7)));

        assertThat(asked()).isNotEmpty().allMatch(read -> read.ladder() == 7);
    }

    @Test
    void aHolderThatIsAlwaysBusyIsGivenUp() {
        happens(new SwarmEvent.Start(
                BLOB, 1, "", (long) CHUNKS * Chunk.SIZE_BYTES, new HolderSet(Map.of(ONE, 0), 0), false));
        happens(new SwarmEvent.Opened(BLOB, List.of()));

        for (int next = 0;
                next < seen.size()
                        || (ring.now() < 100 * SECONDS && !(seen.getLast() instanceof SwarmEffect.Alone)); ) {
            if (next == seen.size()) {
                passes(20 * MILLIS);
            } else if (seen.get(next++) instanceof SwarmEffect.ReadHolder read) {
                happens(new SwarmEvent.Ended(BLOB, read.read(), SwarmEvent.Outcome.BUSY, 0));
            }
        }

        assertThat(seen.getLast()).isInstanceOf(SwarmEffect.Alone.class);
        assertThat(seen).filteredOn(SwarmEffect.ReadHolder.class::isInstance).hasSizeLessThan(30);
    }

    /** Otherwise its home would lease these chunks to it again and again. */
    @Test
    void chunksFromBeforeARestartAreReported() {
        ring.order(ONE, ring.self);
        happens(new SwarmEvent.Start(BLOB, 1, "registry.test/image", 9L * Chunk.SIZE_BYTES, HolderSet.NONE, true));
        happens(new SwarmEvent.Opened(BLOB, List.of(new ChunkRun(0, 5))));
        passes(2 * SECONDS);

        assertThat(report().progress().have()).containsExactly(new ChunkRun(0, 5));
        assertThat(report().progress().heldChunks()).isEqualTo(5);
    }

    @Test
    void aReadThatHasBroughtEverythingHasAMomentToEnd() {
        starts();
        greetsWithAll(ONE);
        SwarmEffect.ReadMember read = asked().getFirst();
        IntStream.range(read.run().first(), read.run().end())
                .forEach(chunk -> happens(new SwarmEvent.ChunksReceived(BLOB, read.read(), chunk, false)));
        SwarmEffect cancel = new SwarmEffect.Cancel(BLOB, read.read());

        passes(100 * MILLIS);
        assertThat(seen).doesNotContain(cancel);

        passes(SECONDS);
        assertThat(seen).contains(cancel);
    }

    @Test
    void blobsTakeTurnsAtANeighbourAndAskForNoMoreThanItServes() {
        Digest second = digest(2);
        List<ChunkRun> half = List.of(new ChunkRun(0, CHUNKS / 2));
        starts();
        passes(MILLIS);
        greets(ONE, half);
        happens(new SwarmEvent.Start(
                second, 1, "registry.test/image", (long) CHUNKS * Chunk.SIZE_BYTES, HolderSet.NONE, true));
        happens(new SwarmEvent.Opened(second, List.of()));
        happens(new SwarmEvent.Received(ONE, new PullMessage.Hello(second, true, half, List.of(), 0)));

        SwarmEffect.ReadMember first = asked().getFirst();
        IntStream.range(first.run().first(), first.run().end()).forEach(chunk -> delivers(first, chunk));

        assertThat(asked()).extracting(SwarmEffect.ReadMember::digest).containsExactly(BLOB, BLOB, second);
    }

    @Test
    void neighboursHearOfABlobThatHasLeftTheStore() {
        SwarmEffect bye = new SwarmEffect.Send(ONE, new PullMessage.Bye(BLOB, true));
        starts();
        greetsWithAll(ONE);
        happens(new SwarmEvent.Dropped(BLOB));
        assertThat(seen).as("that was an earlier copy").doesNotContain(bye);
        answers(ONE, 0);
        happens(new SwarmEvent.Verified(BLOB));

        happens(new SwarmEvent.Dropped(BLOB));

        assertThat(seen).contains(bye);
    }

    /** The next tick of an idle node is half a second away, and the ring knows the new holder sooner. */
    @Test
    void aVerifiedBlobIsReportedWithoutWaitingForATick() {
        ring.order(member(99));
        happens(new SwarmEvent.Start(BLOB, 1, "registry.test/image", Chunk.SIZE_BYTES, HolderSet.NONE, true));
        happens(new SwarmEvent.Opened(BLOB, List.of()));
        greets(ONE, List.of(new ChunkRun(0, 1)));
        delivers(asked(ONE).getFirst(), 0);

        happens(new SwarmEvent.Verified(BLOB));

        assertThat(report().isFinished()).isTrue();
    }

    /** Else the home would take the chunks that wait for their statement for missing, and have them read once more. */
    @Test
    void aLeaseLastsUntilAllItsChunksAreAttested() {
        ring.order(ONE, ring.self);
        happens(new SwarmEvent.Start(BLOB, 1, "registry.test/image", 3L * Chunk.SIZE_BYTES, HolderSet.NONE, true));
        happens(new SwarmEvent.Opened(BLOB, List.of()));
        List<RunLease> leases = List.of(new RunLease(7, RunLease.Kind.ORIGIN, 0, 0, 3, 0));
        happens(new SwarmEvent.Received(
                ONE,
                new PullMessage.Grant(
                        BLOB,
                        "",
                        report().registered().nonce(),
                        -1,
                        leases,
                        List.of(),
                        new PullerCounts(1, 0, 0),
                        SECONDS,
                        List.of(),
                        List.of(),
                        false,
                        List.of(),
                        PullMessage.OriginAdvice.NONE,
                        Optional.empty())));
        IntStream.range(0, 3).forEach(chunk -> happens(new SwarmEvent.ChunksReceived(BLOB, 7, chunk, false)));

        attests(new ChunkRun(0, 1));
        assertThat(seen).contains(new SwarmEffect.Present(BLOB));
        assertThat(report().leases().ended()).isEmpty();
        assertThat(report().leases().active()).extracting(RunLease::next).containsExactly(1);

        attests(new ChunkRun(1, 3));
        assertThat(report().leases().ended()).containsExactly(7L);
        assertThat(report().progress().have()).containsExactly(new ChunkRun(0, 3));
    }

    private PullMessage.Report report() {
        return messages(seen, PullMessage.Report.class).getLast();
    }

    private void attests(ChunkRun run) {
        List<Digest> hashes = Collections.nCopies(run.end() - run.first(), BLOB);
        OriginReading reading = new OriginReading(ring.self, 1, 3L * Chunk.SIZE_BYTES, run, hashes, "", false);
        happens(new SwarmEvent.Attested(BLOB, new Statement(reading, new byte[0], new byte[0])));
        passes(100 * MILLIS);
    }

    /** A complete download interrupts its reads, and reports no end for them. */
    @Test
    void theLastReadsOfAVerifiedBlobDoNotKeepOtherBlobsWaiting() {
        ring.order(member(99));
        happens(new SwarmEvent.Start(BLOB, 1, "registry.test/image", Chunk.SIZE_BYTES, HolderSet.NONE, true));
        happens(new SwarmEvent.Opened(BLOB, List.of()));
        greets(ONE, List.of(new ChunkRun(0, 1)));
        Digest next = digest(2);
        happens(new SwarmEvent.Start(next, 2, "registry.test/image", Chunk.SIZE_BYTES, HolderSet.NONE, true));
        happens(new SwarmEvent.Opened(next, List.of()));
        for (int i = 10; i < 14; i++) {
            happens(new SwarmEvent.Received(member(i), new PullMessage.Hello(next, true, List.of(), List.of(), 0)));
        }
        happens(new SwarmEvent.Received(
                ONE, new PullMessage.Hello(next, true, List.of(new ChunkRun(0, 1)), List.of(), 0)));
        passes(100 * MILLIS);
        assertThat(asked(ONE)).noneMatch(read -> read.digest().equals(next));

        happens(new SwarmEvent.ChunksReceived(BLOB, asked(ONE).getFirst().read(), 0, true));
        assertThat(seen).contains(new SwarmEffect.Present(BLOB));
        happens(new SwarmEvent.Verified(BLOB));
        passes(100 * MILLIS);

        assertThat(asked(ONE)).anyMatch(read -> read.digest().equals(next));
    }
}
