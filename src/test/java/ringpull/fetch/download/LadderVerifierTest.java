package ringpull.fetch.download;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import ringpull.cluster.ring.Ladders;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Ladder;
import ringpull.core.blob.Verification;
import ringpull.core.limits.RateLimiter;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.Journal;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.fetch.FetchFixture;
import ringpull.fetch.Sources;
import ringpull.fetch.TestFetchers;
import ringpull.fetch.TestHolders;
import ringpull.fetch.service.Fetcher;
import ringpull.store.PartialBlob;
import ringpull.transport.Await;
import ringpull.transport.ChunkSource;
import ringpull.transport.ReadSink;
import ringpull.transport.TransferException;
import ringpull.transport.Transport;
import ringpull.transport.memory.MemoryTransport;

/** Chunks from several holders are verified on arrival against one holder's ladder, also when some holders are malicious. */
class LadderVerifierTest extends FetchFixture {
    private static final int LARGE_BYTES = 24 * Chunk.SIZE_BYTES + 99;

    private final byte[] large = bytes(LARGE_BYTES, 3);
    private final byte[] forged = bytes(LARGE_BYTES, 4);
    private final Digest name = Digest.of(large);
    private final Map<Member, Ladder> offered = new HashMap<>();
    private final Ladders ladders = (member, digest, sizeBytes) ->
            Optional.ofNullable(offered.get(member)).map(ladder -> new Ladders.Offer(ladder, List.of()));
    private final Fetcher pulling = TestFetchers.of(
            store, new Sources(ring, ladders, transport, RateLimiter.NONE, origin), journal, new Meters(metrics));

    @AfterEach
    void closePulling() {
        pulling.close();
    }

    @Test
    void verifiesWithLadderOfFirstHolderThatHasOne() throws Exception {
        holder(1, serving(large));
        holder(2, serving(large));
        offered.put(TestHolders.member(2), ladderOf(large));

        assertThat(pull().state()).isEqualTo(Fetch.State.VERIFIED);

        assertThat(stored(name)).isEqualTo(large);
        assertThat(store.ladder(name)).contains(ladderOf(large));
        assertThat(count("ringpull.received.bytes", "peer")).isEqualTo(LARGE_BYTES);
    }

    @Test
    void aLiarIsNamedByItsFirstChunkAndNothingOfOthersIsFetchedTwice() throws Exception {
        CountDownLatch contradicted = new CountDownLatch(1);
        holder(1, serving(large));
        holder(2, serving(forged));
        offered.put(TestHolders.member(1), ladderOf(large));
        Transport liarFirst = new Gate(contradicted, TestHolders.address(1));

        try (Fetcher gated = TestFetchers.of(
                store, new Sources(ring, ladders, liarFirst, RateLimiter.NONE, origin), journal, new Meters(metrics))) {
            Delivery delivery = gated.deliver(bareLarge());
            awaitNote("fallback", "node-2");
            contradicted.countDown();
            assertThat(finished(delivery).state()).isEqualTo(Fetch.State.VERIFIED);
        }

        assertThat(stored(name)).isEqualTo(large);
        assertThat(named()).containsExactly("node-2");
        assertThat(count("ringpull.proof.failures", "peer")).isEqualTo(1);
        // What the liar sent before it was found, and the blob once.
        assertThat(count("ringpull.received.bytes", "peer")).isLessThanOrEqualTo(2.0 * LARGE_BYTES);
        assertThat(journal.of(name)).noneMatch(entry -> entry.detail().startsWith("failed: " + LARGE_BYTES));
    }

    /** Otherwise the wrong chunk is kept, the download fails, and correct bytes are reported as corrupt. */
    @Test
    void aConfirmedLadderOutlastsAWrongChunkFromItsAuthor() throws Exception {
        holder(1, serving(forged));
        holder(2, serving(large));
        Ladder ladder = ladderOf(large);
        Ladders firstFromNode1 = (member, _, _) -> {
            if (member.equals(TestHolders.member(1)) || !offered.isEmpty()) {
                offered.put(member, ladder);
            }
            return Optional.ofNullable(offered.get(member)).map(own -> TestHolders.signed(member, own));
        };
        CountDownLatch handedOff = new CountDownLatch(1);
        CountDownLatch contradicted = new CountDownLatch(1);
        Transport inTurn =
                new Gate(contradicted, TestHolders.address(2), 1, new Gate(handedOff, TestHolders.address(1)));

        try (Fetcher gated = TestFetchers.of(
                store,
                new Sources(ring, firstFromNode1, inTurn, RateLimiter.NONE, origin),
                journal,
                new Meters(metrics))) {
            Delivery.Arriving delivery = (Delivery.Arriving) gated.deliver(bareLarge());
            Await.until("a released chunk", () -> ((BlobFetch) delivery.fetch()).hasReleased());
            assertThat(delivery.fetch().handOff()).isTrue();
            handedOff.countDown();
            awaitNote("fallback", "node-1");
            contradicted.countDown();
            assertThat(finished(delivery).state()).isEqualTo(Fetch.State.VERIFIED);
        }

        assertThat(stored(name)).isEqualTo(large);
        assertThat(named()).containsExactly("node-1");
        assertThat(journal.of(name)).noneMatch(entry -> entry.event().equals("poisoned"));
    }

    /** Every link of it holds but the last, and the chunks fit it. */
    @Test
    void aForgedLadderWithForgedChunksIsFoundAndTheHonestHolderNotBlamed() throws Exception {
        holder(1, serving(forged));
        holder(2, serving(large));
        offered.put(TestHolders.member(1), ladderOf(forged));
        offered.put(TestHolders.member(2), ladderOf(large));

        assertThat(pull().state()).isEqualTo(Fetch.State.VERIFIED);

        assertThat(stored(name)).isEqualTo(large);
        assertThat(named()).doesNotContain("node-2");
    }

    @Test
    void aFalseLadderOverRightBytesCostsItsAuthorTheTrustAndNobodyTheBytes() throws Exception {
        holder(1, serving(large));
        offered.put(TestHolders.member(1), ladderOf(forged));

        assertThat(pull().state()).isEqualTo(Fetch.State.VERIFIED);

        assertThat(stored(name)).isEqualTo(large);
        assertThat(named()).containsExactly("node-1");
        assertThat(store.ladder(name)).contains(ladderOf(large));
    }

    @Test
    void missingChunksComeFromOriginAndAreVerifiedWithSameLadder() throws Exception {
        origin.put(REPOSITORY, ContentKind.BLOB, name, "application/x-layer", large);
        holder(1, serving(large));
        offered.put(TestHolders.member(1), ladderOf(large));
        transport.fault(TestHolders.address(1), new MemoryTransport.Fault.BreakAfter(2 << 20));

        Fetch fetch = finished(pulling.deliver(new BlobRequest(name, ContentKind.BLOB, Optional.of(REPOSITORY))));

        assertThat(fetch.state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(stored(name)).isEqualTo(large);
        assertThat(origin.bytesRead()).isBetween(1L, (long) LARGE_BYTES - 1);
        assertThat(named()).isEmpty();
    }

    /** Chunks that were hashed before a restart are not hashed again. Those that were only received are verified as usual. */
    @Test
    void goesOnWithWhatAnEarlierLifeLeft() throws Exception {
        PartialBlob left = store.receive(name, LARGE_BYTES);
        left.write(0, ByteBuffer.wrap(large, 0, 5 * Chunk.SIZE_BYTES));
        left.received(new ByteRange(0, 5L * Chunk.SIZE_BYTES));
        new Verification(name, left.rungs()).update(ByteBuffer.wrap(large, 0, 3 * Chunk.SIZE_BYTES));
        left.close();
        holder(1, serving(large));
        offered.put(TestHolders.member(1), ladderOf(large));

        assertThat(pull().state()).isEqualTo(Fetch.State.VERIFIED);

        assertThat(stored(name)).isEqualTo(large);
        assertThat(count("ringpull.received.bytes", "peer")).isEqualTo(LARGE_BYTES - 5L * Chunk.SIZE_BYTES);
    }

    @Test
    void aWrongChunkThatAnEarlierLifeLeftIsBlamedOnNobody() throws Exception {
        PartialBlob left = store.receive(name, LARGE_BYTES);
        left.write(0, ByteBuffer.wrap(forged, 0, 2 * Chunk.SIZE_BYTES));
        left.received(new ByteRange(0, 2L * Chunk.SIZE_BYTES));
        left.close();
        holder(1, serving(large));
        offered.put(TestHolders.member(1), ladderOf(large));

        assertThat(pull().state()).isEqualTo(Fetch.State.VERIFIED);

        assertThat(stored(name)).isEqualTo(large);
        assertThat(named()).isEmpty();
    }

    private Fetch pull() throws InterruptedException {
        return finished(pulling.deliver(bareLarge()));
    }

    private BlobRequest bareLarge() {
        return new BlobRequest(name, ContentKind.BLOB, Optional.empty());
    }

    private void holder(int number, ChunkSource source) {
        transport.serve(TestHolders.address(number), source);
        ring.announce(name, TestHolders.member(number), LARGE_BYTES);
    }

    /** Lets nothing come from one holder before something has happened. */
    private final class Gate implements Transport {
        private final CountDownLatch event;
        private final InetSocketAddress gated;

        private final AtomicInteger freeReads;
        private final Transport next;

        Gate(CountDownLatch event, InetSocketAddress gated) {
            this(event, gated, 0, transport);
        }

        Gate(CountDownLatch event, InetSocketAddress gated, int freeReads, Transport next) {
            this.freeReads = new AtomicInteger(freeReads);
            this.next = next;
            this.event = event;
            this.gated = gated;
        }

        @Override
        public String name() {
            return transport.name();
        }

        @Override
        public void read(InetSocketAddress holder, Digest blob, ByteRange range, ReadSink sink)
                throws TransferException, InterruptedException {
            // The last chunk is never released early, so a read of it alone must not use up a free read.
            boolean isLastChunk = range.length() < Chunk.SIZE_BYTES;
            if (holder.equals(gated) && (isLastChunk || freeReads.getAndDecrement() <= 0)) {
                assertThat(event.await(60, TimeUnit.SECONDS)).isTrue();
            }
            next.read(holder, blob, range, sink);
        }

        @Override
        public void close() {}
    }

    private void awaitNote(String event, String source) throws InterruptedException {
        Await.until(
                event + " of " + source,
                () -> journal.of(name).stream()
                        .anyMatch(e -> e.event().equals(event) && e.source().equals(source)));
    }

    /** Whom the journal says to have sent something false. */
    private List<String> named() {
        return journal.of(name).stream()
                .filter(entry -> entry.event().equals("proof") && entry.detail().contains("it sent wrong data"))
                .map(Journal.Entry::source)
                .toList();
    }
}
