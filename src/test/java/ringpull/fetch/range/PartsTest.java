package ringpull.fetch.range;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.Slow;
import ringpull.cluster.blame.ChunkRereader;
import ringpull.cluster.blame.PendingEvidence;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.ring.Ladders;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Ladder;
import ringpull.core.blob.Repository;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.Timeouts;
import ringpull.core.metrics.Meters;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.fetch.FetchFixture;
import ringpull.fetch.PlainBlobs;
import ringpull.fetch.Sources;
import ringpull.fetch.TestFetchers;
import ringpull.fetch.TestHolders;
import ringpull.fetch.service.Fetcher;
import ringpull.transport.ChunkSource;
import ringpull.transport.memory.MemoryTransport;

/** What it costs to give clients parts of a blob, and that no wrong byte is among them. */
@Slow
class PartsTest extends FetchFixture {
    private static final int MIB = Chunk.SIZE_BYTES;
    private static final int LAYER_BYTES = 40 * MIB + 4_321;
    private static final byte[] LAYER = bytes(LAYER_BYTES, 7);

    private final Digest name = origin.put(REPOSITORY, ContentKind.BLOB, "application/x-layer", LAYER);
    private final Map<MemberId, Ladder> offered = new HashMap<>();
    private final Ladders ladders = (member, _, _) ->
            Optional.ofNullable(offered.get(member.id())).map(ladder -> TestHolders.signed(member, ladder));

    private Fetcher lazy = lazy(true);

    private Fetcher lazy(boolean early) {
        return new Fetcher(
                store,
                new Sources(ring, ladders, transport, RateLimiter.NONE, origin),
                new PendingEvidence(Reputation.inMemory(InstantSource.system()), ChunkRereader.NONE, journal),
                TestFetchers.alone(store),
                early,
                _ -> {},
                journal,
                new Meters(metrics),
                Timeouts.STRETCHED);
    }

    @AfterEach
    void closeLazy() {
        lazy.close();
    }

    private Delivery ask(BlobPart part) throws InterruptedException {
        return lazy.deliver(new BlobRequest(name, ContentKind.BLOB, Optional.of(REPOSITORY)).only(part));
    }

    /** What a client gets that asks for these bytes. */
    private byte[] get(BlobPart part) throws InterruptedException {
        return PlainBlobs.part(ask(part), LAYER_BYTES);
    }

    private void assertGets(int from, int end) throws InterruptedException {
        assertThat(get(new BlobPart.Bytes(from, end - 1))).isEqualTo(Arrays.copyOfRange(LAYER, from, end));
    }

    private Member holder(int number, byte[] bytes, Ladder ladder) throws IOException {
        Member member = TestHolders.member(number);
        transport.serve(TestHolders.address(number), serving(bytes));
        ring.announce(name, member, bytes.length);
        offered.put(member.id(), ladder);
        return member;
    }

    @Test
    void theOriginGivesJustWhatIsAskedFor() throws Exception {
        assertGets(0, 2);
        assertThat(get(new BlobPart.Size())).isEmpty();
        assertThat(get(new BlobPart.End(33_000)))
                .isEqualTo(Arrays.copyOfRange(LAYER, LAYER_BYTES - 33_000, LAYER_BYTES));
        assertThat(origin.opens())
                .as("the size is known after the first answer")
                .isEqualTo(2);
        assertGets(5_000_000, 5_200_000);
        assertGets(3 * MIB - 100, 3 * MIB + 100);

        assertThat(origin.bytesRead()).isEqualTo(2 + 33_000 + 200_000 + 200);
        assertThat(count("ringpull.received.bytes", "origin")).isEqualTo(233_202);
        assertThat(store.partials()).isEmpty();
    }

    @Test
    void whatIsHereIsNotReadAgain() throws Exception {
        assertGets(1_000, 2_000);
        assertGets(1_500, 3_000);
        assertGets(500, 3_500);
        assertGets(500, 3_500);

        assertThat(origin.bytesRead()).isEqualTo(3_000);
        assertThat(origin.opens()).isEqualTo(4);
    }

    @Test
    void theSizeAloneCostsOneQuestion() throws Exception {
        assertThat(get(new BlobPart.Size())).isEmpty();
        assertThat(get(new BlobPart.Size())).isEmpty();

        assertThat(origin.opens()).isEqualTo(1);
        assertThat(origin.bytesRead()).isLessThan(2);
    }

    @Test
    void clientsThatWantTheSameShareOneRead() throws Exception {
        assertGets(0, 2);
        origin.holdFrom(MIB + 500);
        try (ExecutorService clients = Executors.newVirtualThreadPerTaskExecutor()) {
            Callable<byte[]> client = () -> get(new BlobPart.Bytes(MIB, MIB + 999));
            List<Future<byte[]>> answers = List.of(clients.submit(client), clients.submit(client));
            origin.awaitReader();
            origin.holdFrom(Long.MAX_VALUE);
            for (Future<byte[]> answer : answers) {
                assertThat(answer.get()).isEqualTo(Arrays.copyOfRange(LAYER, MIB, MIB + 1_000));
            }
        }
        assertThat(origin.bytesRead()).isEqualTo(1_002);
    }

    /** Anybody can run a registry, and name it to this node. */
    @Test
    void whatOneRegistryGivesIsNotForClientsOfAnother() throws Exception {
        Repository elsewhere = new Repository("elsewhere.test", "team/model");
        origin.put(elsewhere, ContentKind.BLOB, name, "", bytes(LAYER_BYTES - 5, 9));
        BlobRequest there = new BlobRequest(name, ContentKind.BLOB, Optional.of(elsewhere));
        for (BlobPart part : List.of(new BlobPart.Bytes(0, 99), new BlobPart.End(99))) {
            assertThat(lazy.deliver(there.only(part))).isInstanceOfSatisfying(Delivery.Part.class, Delivery::release);
        }

        assertGets(0, 100);
        assertGets(LAYER_BYTES - 99, LAYER_BYTES);
    }

    @Test
    void behindTheEndIsNothing() throws Exception {
        assertThat(get(new BlobPart.Bytes(Long.MAX_VALUE - 9, Long.MAX_VALUE - 1)))
                .as("before the size is known")
                .isEmpty();
        assertGets(0, 2);

        assertThat(get(new BlobPart.Bytes(LAYER_BYTES, LAYER_BYTES + 5L))).isEmpty();
        assertThat(get(new BlobPart.Bytes(LAYER_BYTES - 3, LAYER_BYTES + 5L))).hasSize(3);
        assertThat(get(new BlobPart.End(0))).isEmpty();
    }

    /** Nobody can make up a chunk and the hash before it that lead to the digest. */
    @Test
    void oneNeighbourSufficesToVerifyLastChunk() throws Exception {
        holder(1, LAYER, ladderOf(LAYER));

        assertThat(get(new BlobPart.Size())).isEmpty();
        assertThat(get(new BlobPart.End(3_000))).isEqualTo(Arrays.copyOfRange(LAYER, LAYER_BYTES - 3_000, LAYER_BYTES));
        assertThat(origin.opens()).isZero();
        assertGets(MIB, MIB + 10);
        assertThat(origin.bytesRead())
                .as("for the others its word is not enough")
                .isEqualTo(10);
    }

    @Test
    void aNeighbourThatWasBusyIsAskedAgain() throws Exception {
        holder(1, LAYER, ladderOf(LAYER));
        holder(2, LAYER, ladderOf(LAYER));
        transport.serve(TestHolders.address(1), _ -> {
            throw new ChunkSource.Busy("too many readers");
        });
        transport.serve(TestHolders.address(2), _ -> {
            throw new ChunkSource.Busy("too many readers");
        });
        assertGets(MIB, MIB + 10);
        assertThat(origin.bytesRead()).isPositive();
        long before = origin.bytesRead();

        transport.serve(TestHolders.address(1), serving(LAYER));
        assertGets(5 * MIB, 5 * MIB + 10);

        assertThat(origin.bytesRead()).isEqualTo(before);
    }

    @Test
    void neighboursOnTwoHostsGiveTheChunksThatAreTouched() throws Exception {
        holder(1, LAYER, ladderOf(LAYER));
        holder(2, LAYER, ladderOf(LAYER));

        assertGets(0, 2);
        assertGets(2, 200_000);
        assertGets(7 * MIB - 5, 8 * MIB + 5);
        assertGets(LAYER_BYTES - 9, LAYER_BYTES);

        assertThat(origin.opens()).isZero();
        assertThat(count("ringpull.received.bytes", "peer")).isEqualTo(4 * MIB + 4_321);
    }

    /** They do so by a table of contents, whose digest is in the manifest: for a layer, or as SOCI's for all. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                ", \"annotations\": {\"io.github.containers.zstd-chunked.manifest-checksum\": \"sha256:…\", \"a\":"
                        + " \"1\"}}]",
                ", \"annotations\": {\"io.containers.zstd-chunked.manifest-checksum\": \"sha256:…\"}}]",
                "}], \"annotations\": {\"com.amazon.soci.index-digest\": \"sha256:…\", \"a\": \"1\"}"
            })
    void oneNeighbourIsEnoughForClientsThatCheckWhatTheyRead(String table) throws Exception {
        String manifest = """
            {"schemaVersion": 2, "config": {"digest": "%s", "size": 2}, "layers": [{"digest": "%s", "size": %d%s}
            """.formatted(digest, name, LAYER_BYTES, table);
        Digest named = origin.put(REPOSITORY, ContentKind.MANIFEST, "", manifest.getBytes(UTF_8));
        finished(lazy.deliver(new BlobRequest(named, ContentKind.MANIFEST, Optional.of(REPOSITORY))));
        long before = origin.bytesRead();

        holder(1, LAYER, ladderOf(LAYER));
        assertGets(MIB, MIB + 10);
        assertThat(origin.bytesRead()).isEqualTo(before);

        byte[] other = bytes(LAYER_BYTES, 8);
        holder(2, other, ladderOf(other));
        assertGets(3 * MIB, 3 * MIB + 10);
        assertThat(origin.bytesRead()).as("where two differ").isEqualTo(before + 10);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 5 * MIB + 7, LAYER_BYTES - 5})
    void aNeighbourThatLiesIsFoundOut(int from) throws Exception {
        byte[] forged = LAYER.clone();
        forged[from + 1] ^= 1;
        holder(1, forged, ladderOf(LAYER));
        holder(2, LAYER, ladderOf(LAYER));
        holder(3, LAYER, ladderOf(LAYER));

        assertGets(from, from + 5);

        assertThat(origin.opens()).isZero();
        assertThat(count("ringpull.proof.failures", "peer")).isEqualTo(1);
        assertGets(12 * MIB, 12 * MIB + 5);
        assertThat(count("ringpull.proof.failures", "peer"))
                .as("it is not asked again")
                .isEqualTo(1);
    }

    /** All that it says fits together, save that it does not lead to the digest. */
    @ParameterizedTest
    @ValueSource(ints = {0, 5 * MIB + 7, LAYER_BYTES - 5})
    void aNeighbourWithAnotherBlobIsNotBelieved(int from) throws Exception {
        byte[] other = bytes(LAYER_BYTES, 8);
        holder(1, other, ladderOf(other));

        assertGets(from, from + 5);
        assertThat(origin.bytesRead()).isLessThanOrEqualTo(MIB);
    }

    @Test
    void aNeighbourThatSaysAnotherSizeDoesNotDecideWhatTheEndIs() throws Exception {
        byte[] other = bytes(20 * MIB, 8);
        holder(1, other, ladderOf(other));

        assertThat(get(new BlobPart.End(50))).isEqualTo(Arrays.copyOfRange(LAYER, LAYER_BYTES - 50, LAYER_BYTES));
        assertThat(get(new BlobPart.Size())).isEmpty();
    }

    @Test
    void aNeighbourThatBreaksOffIsReplaced() throws Exception {
        holder(1, LAYER, ladderOf(LAYER));
        transport.fault(TestHolders.address(1), new MemoryTransport.Fault.BreakAfter(100));

        assertThat(get(new BlobPart.End(50))).isEqualTo(Arrays.copyOfRange(LAYER, LAYER_BYTES - 50, LAYER_BYTES));
        assertThat(origin.opens()).isPositive();
    }

    @Test
    void rangeOverPlainHttpRequiresVerifyingWholeBlob() throws Exception {
        origin.authentic(false);

        assertThat(get(new BlobPart.Size())).as("the size is told").isEmpty();
        assertThat(finished(ask(new BlobPart.Bytes(0, 1))).state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(stored(name)).isEqualTo(LAYER);
    }

    @Test
    void downloadsWholeBlobIfOnlyVerifiedBytesMayBeServed() throws Exception {
        lazy.close();
        lazy = lazy(false);

        assertThat(finished(ask(new BlobPart.Bytes(0, 1))).state()).isEqualTo(Fetch.State.VERIFIED);
    }

    @Test
    void whoReadsMostOfABlobPieceByPieceGetsItWhole() throws Exception {
        int at = 0;
        while (ask(new BlobPart.Bytes(at, at + 2 * MIB - 1)) instanceof Delivery.Part part) {
            part.release();
            at += 2 * MIB;
        }
        assertThat(at).isEqualTo(20 * MIB);
        assertThat(finished(ask(new BlobPart.Bytes(at, at + 1))).state()).isEqualTo(Fetch.State.VERIFIED);
    }

    @Test
    void whoAsksForMuchAtATimeGetsItWhole() throws Exception {
        assertGets(0, 4 * MIB + 2_000); // as SOCI's readers do
        assertThat(ask(new BlobPart.Bytes(0, 10 * MIB))).isInstanceOf(Delivery.Arriving.class);
    }
}
