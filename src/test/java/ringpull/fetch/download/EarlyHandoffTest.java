package ringpull.fetch.download;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.cluster.blame.ChunkRereader;
import ringpull.cluster.blame.PendingEvidence;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.blame.Standing;
import ringpull.cluster.ring.Ladders;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Ladder;
import ringpull.core.blob.Reason;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.Timeouts;
import ringpull.core.metrics.Meters;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.fetch.FetchFixture;
import ringpull.fetch.Sources;
import ringpull.fetch.TestFetchers;
import ringpull.fetch.TestHolders;
import ringpull.fetch.service.Fetcher;
import ringpull.transport.Await;
import ringpull.transport.ReadSink;
import ringpull.transport.TransferException;
import ringpull.transport.Transport;

/** Tests which bytes are served before the whole blob is verified, and that a single malicious peer cannot change them. */
class EarlyHandoffTest extends FetchFixture {
    private static final int LARGE_BYTES = 24 * Chunk.SIZE_BYTES + 99;

    private final byte[] large = bytes(LARGE_BYTES, 3);
    private final byte[] forged = bytes(LARGE_BYTES, 4);
    private final Digest name = Digest.of(large);
    private final Map<MemberId, Ladder> offered = new HashMap<>();
    private final List<Digest> wrong = new CopyOnWriteArrayList<>();

    /** Members that were asked for their ladder. */
    private final Set<MemberId> asked = ConcurrentHashMap.newKeySet();

    /** The last run comes from nobody before this is open. */
    private final CountDownLatch lastRun = new CountDownLatch(1);

    private boolean certified = true;

    private final Ladders ladders = (member, digest, sizeBytes) -> {
        asked.add(member.id());
        return Optional.ofNullable(offered.get(member.id()))
                .map(ladder -> certified ? TestHolders.signed(member, ladder) : new Ladders.Offer(ladder, List.of()));
    };

    private final Reputation reputation = Reputation.inMemory(InstantSource.system());

    private Fetcher pulling = pulling(true);

    private Fetcher pulling(boolean early) {
        return new Fetcher(
                store,
                new Sources(ring, ladders, new LateEnd(), RateLimiter.NONE, origin),
                new PendingEvidence(reputation, ChunkRereader.NONE, journal),
                TestFetchers.alone(store),
                early,
                wrong::add,
                journal,
                new Meters(metrics),
                Timeouts.STRETCHED);
    }

    @AfterEach
    void closePulling() {
        lastRun.countDown();
        pulling.close();
    }

    @Test
    void behindTheEndOfABlobNothingIsReleased() {
        assertThat(new ReleasedChunks(BYTES, true).end(Long.MAX_VALUE - 500)).isEqualTo(Long.MAX_VALUE - 500);
    }

    @Test
    void chunksConfirmedByTwoHostsAreServedEarlyExceptTheLast() throws Exception {
        holder(member(1), large, large);
        holder(member(2), large, large);

        Fetch fetch = arriving(pulling);
        Await.until("two runs may leave", () -> fetch.releasedEnd(0) == 16L << 20);

        assertThat(fetch.state()).isEqualTo(Fetch.State.RUNNING);
        assertThat(read(fetch, 16 << 20)).isEqualTo(Arrays.copyOf(large, 16 << 20));
        lastRun.countDown();
        finished(fetch);
        assertThat(fetch.state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(fetch.releasedEnd(0)).isEqualTo(LARGE_BYTES);
        assertThat(wrong).isEmpty();
    }

    @Test
    void twoMembersOnOneHostAreOne() throws Exception {
        holder(member(1), large, large);
        Member neighbour = at(2, "10.0.0.9", "::ffff:127.0.0.1");
        holder(neighbour, large, large);

        assertNothingLeavesEarly(pulling);
    }

    @Test
    void senderIsUnknownWithoutCertificates() throws Exception {
        certified = false;
        holder(member(1), large, large);
        holder(member(2), large, large);

        assertNothingLeavesEarly(pulling);
    }

    @Test
    void oneHoldersWordIsNotEnough() throws Exception {
        holder(member(1), large, large);

        assertNothingLeavesEarly(pulling);
    }

    @Test
    void whereTheConfigurationSaysSoNothingLeavesEarly() throws Exception {
        pulling.close();
        pulling = pulling(false);
        holder(member(1), large, large);
        holder(member(2), large, large);

        assertNothingLeavesEarly(pulling);
    }

    /** Whoever is asked first. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aForgedLadderOfOneMakesNoWrongByteLeave(boolean liarFirst) throws Exception {
        Member liar = member(liarFirst ? 1 : 3);
        if (liarFirst) {
            holder(liar, forged, forged);
        }
        holder(member(2), large, large);
        if (!liarFirst) {
            holder(liar, forged, forged);
            holder(member(4), large, large);
        }
        Fetch fetch = arriving(pulling);
        Watch watch = new Watch(fetch);
        // The author is heard before anything is read, and a witness before the next one is asked.
        Await.until(
                "the liar to have said something",
                () -> asked.contains(member(liarFirst ? 1 : 4).id()));
        lastRun.countDown();
        finished(fetch);

        assertThat(fetch.state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(watch.wrongBytes()).isFalse();
        assertThat(wrong).isEmpty();
        assertThat(quarantined()).contains(liar.id()).doesNotContain(member(2).id());
    }

    @Test
    void aRungThatOnlyOneSaysHoldsBackItsTwoChunks() throws Exception {
        Ladder honest = ladderOf(large);
        List<byte[]> pages = honest.pages(0);
        pages.getFirst()[5 * 32] ^= 1; // the value before chunk 6
        Member careless = member(2);
        holder(member(1), large, large);
        holder(careless, large, large);
        offered.put(careless.id(), new Ladder(LARGE_BYTES, pages));

        Fetch fetch = arriving(pulling);
        Await.until("what both say may leave", () -> fetch.releasedEnd(0) == 5L << 20);
        Await.until("also behind it", () -> fetch.releasedEnd(7L << 20) == 16L << 20);
        assertThat(fetch.releasedEnd(5L << 20)).isEqualTo(5L << 20);
        assertThat(fetch.releasedEnd(6L << 20)).isEqualTo(6L << 20);
        lastRun.countDown();
        finished(fetch);
        assertThat(fetch.state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(quarantined()).containsExactly(careless.id());
    }

    /** Two that collude: found at the end, before the last chunk leaves; told; shut out; and never believed early again. */
    @Test
    void twoColludersAreFoundBeforeTheLastChunkAndTheOriginSavesTheNextFetch() throws Exception {
        origin.put(REPOSITORY, ContentKind.BLOB, name, "application/x-layer", large);
        holder(member(1), forged, forged);
        holder(member(2), forged, forged);

        Fetch fetch = arriving(pulling);
        Await.until("wrong bytes may leave", () -> fetch.releasedEnd(0) == 16L << 20);
        assertThat(fetch.handOff()).isTrue();
        lastRun.countDown();
        finished(fetch);

        assertThat(fetch.state()).isEqualTo(Fetch.State.FAILED);
        assertThat(fetch.failureReason()).isEqualTo(Reason.UNPROVEN);
        assertThat(fetch.handOff()).isFalse();
        assertThat(fetch.releasedEnd(0)).isZero();
        assertThat(wrong).containsExactly(name);
        assertThat(store.partials()).isEmpty();
        assertThat(journal.of(name)).anyMatch(entry -> entry.event().equals("poisoned"));

        Fetch second = arriving(pulling);
        Watch watch = new Watch(second);
        finished(second);
        assertThat(second.state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(watch.wrongBytes()).isFalse();
        assertThat(wrong).hasSize(1);
        assertThat(quarantined())
                .as("what they signed is known to be false, now that the blob is proven")
                .containsExactlyInAnyOrder(member(1).id(), member(2).id());
    }

    @Test
    void collusionThatNoClientHasBytesOfEndsLikeAnyLie() throws Exception {
        origin.put(REPOSITORY, ContentKind.BLOB, name, "application/x-layer", large);
        holder(member(1), forged, forged);
        holder(member(2), forged, forged);
        lastRun.countDown();

        Fetch fetch = arriving(pulling);
        finished(fetch);

        assertThat(fetch.state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(fetch.handOff())
                .as("proven bytes leave, whatever was refuted before")
                .isTrue();
        assertThat(wrong).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void anAuthenticOriginsChunksLeaveAndAnUnauthenticOnesDoNot(boolean authentic) throws Exception {
        origin.put(REPOSITORY, ContentKind.BLOB, name, "application/x-layer", large);
        origin.authentic(authentic);
        origin.holdFrom(10L << 20);
        Fetch fetch = arriving(pulling);
        Await.until("ten chunks are here", () -> fetch.receivedBytes() == 10L << 20);
        // What arrived is counted before it may leave.
        Await.until("what may leave does", () -> fetch.releasedEnd(0) == (authentic ? 10L << 20 : 0));
        origin.holdFrom(Long.MAX_VALUE);
        finished(fetch);
        assertThat(fetch.state()).isEqualTo(Fetch.State.VERIFIED);
    }

    private List<MemberId> quarantined() {
        return reputation.standings().stream()
                .filter(sentence -> sentence.kind() == Standing.Kind.QUARANTINED)
                .map(Standing::member)
                .toList();
    }

    private void assertNothingLeavesEarly(Fetcher with) throws Exception {
        Fetch fetch = arriving(with);
        Await.until("two runs are here", () -> fetch.receivedBytes() >= 16L << 20);
        Watch watch = new Watch(fetch);
        assertThat(fetch.releasedEnd(0)).isZero();
        lastRun.countDown();
        finished(fetch);
        assertThat(fetch.state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(watch.partly()).isFalse();
    }

    /** Looks after each change at what may leave. */
    private final class Watch {
        private final Fetch fetch;
        private volatile boolean wrongBytes;
        private volatile boolean partly;

        Watch(Fetch fetch) {
            this.fetch = fetch;
            var _ = fetch.onChange(this::observe);
        }

        private void observe() {
            long end = fetch.releasedEnd(0);
            partly |= end > 0 && end < LARGE_BYTES;
            try {
                wrongBytes |= !Arrays.equals(read(fetch, (int) end), Arrays.copyOf(large, (int) end));
            } catch (IOException e) {
                throw new AssertionError(e);
            }
        }

        boolean wrongBytes() {
            return wrongBytes;
        }

        boolean partly() {
            return partly;
        }
    }

    private static byte[] read(Fetch fetch, int end) throws IOException {
        if (end == 0) {
            return new byte[0];
        }
        try (BlobFile file = fetch.open()) {
            ByteBuffer all = ByteBuffer.allocate(end);
            while (all.hasRemaining()) {
                assertThat(file.channel().read(all, all.position())).isPositive();
            }
            return all.array();
        }
    }

    private Fetch arriving(Fetcher from) throws InterruptedException {
        return ((Delivery.Arriving) from.deliver(request(name))).fetch();
    }

    private static BlobRequest request(Digest digest) {
        return new BlobRequest(digest, ContentKind.BLOB, Optional.of(REPOSITORY));
    }

    private static void finished(Fetch fetch) throws InterruptedException {
        finished(new Delivery.Arriving(fetch));
    }

    private static Member member(int number) {
        return TestHolders.member(number);
    }

    private static Member at(int number, String first, String more) {
        Member like = TestHolders.member(number);
        return new Member(
                like.id(), 1, like.name(), List.of(first, more), 7746, like.dataPort(), "", "", List.of("memory"));
    }

    private void holder(Member member, byte[] serves, byte[] ladder) throws Exception {
        transport.serve(new InetSocketAddress(member.addresses().getFirst(), member.dataPort()), serving(serves));
        ring.announce(name, member, LARGE_BYTES);
        offered.put(member.id(), ladderOf(ladder));
    }

    /** Nothing of the last run comes before it may. */
    private final class LateEnd implements Transport {
        @Override
        public String name() {
            return transport.name();
        }

        @Override
        public void read(InetSocketAddress holder, Digest blob, ByteRange range, ReadSink sink)
                throws TransferException, InterruptedException {
            if (range.end() > 16L << 20) {
                lastRun.await();
            }
            transport.read(holder, blob, range, sink);
        }

        @Override
        public void close() {}
    }

    /** A chunk that two responses have sent is released early only if both had TLS. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aResumedChunkNeedsTlsForBothHalves(boolean firstHasTls) throws Exception {
        origin.authentic(firstHasTls);
        origin.breakOffAfter(Chunk.SIZE_BYTES / 2);
        origin.holdFrom(1);
        Delivery delivery = fetcher.deliver(request());
        Fetch fetch = ((Delivery.Arriving) delivery).fetch();
        origin.awaitReader();

        origin.authentic(true);
        origin.holdFrom(3L * Chunk.SIZE_BYTES);
        Await.until("the second chunk", () -> fetch.releasedEnd(Chunk.SIZE_BYTES) > Chunk.SIZE_BYTES);

        assertThat(fetch.releasedEnd(0) > 0).isEqualTo(firstHasTls);
        origin.holdFrom(Long.MAX_VALUE);
        assertThat(finished(delivery).state()).isEqualTo(Fetch.State.VERIFIED);
    }
}
