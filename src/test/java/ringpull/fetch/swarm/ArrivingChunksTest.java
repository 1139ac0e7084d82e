package ringpull.fetch.swarm;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.cluster.blame.ChunkRereader;
import ringpull.cluster.blame.Evidence;
import ringpull.cluster.blame.PendingEvidence;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.home.SilentHome;
import ringpull.cluster.ring.Member;
import ringpull.cluster.swarm.SwarmEvent;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.PrivateNames;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.Timeouts;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.BlobTrace;
import ringpull.core.trace.Journal;
import ringpull.fetch.TestHolders;
import ringpull.fetch.TestSwarmClient;
import ringpull.fetch.verify.LadderVerifier;
import ringpull.origin.memory.MemoryOrigin;
import ringpull.store.PartialBlob;
import ringpull.store.TestBlob;
import ringpull.store.memory.MemoryBlobStore;
import ringpull.transport.memory.MemoryTransport;

/** What counts as present is what one read wrote and hashed, whoever else writes the same chunk meanwhile. */
class ArrivingChunksTest {
    private static final ChunkClaim.OriginSource REGISTRY = new ChunkClaim.OriginSource("https://registry.test", true);
    private static final int CHUNKS = 4;

    private final TestBlob blob = TestBlob.of(1, CHUNKS * Chunk.SIZE_BYTES);
    private final MemoryBlobStore store = MemoryBlobStore.create();
    private final Journal journal = new Journal(InstantSource.system());
    private final Evidence evidence = new PendingEvidence(
                    Reputation.inMemory(InstantSource.system()), ChunkRereader.NONE, journal)
            .of(blob.digest());
    private final List<ByteRange> released = new ArrayList<>();
    private final ArrivingChunks chunks = new ArrivingChunks(new Releases(), evidence);
    private PartialBlob partial;

    private final class Releases implements Arrival {
        @Override
        public PartialBlob openWithAnnouncedSize(long sizeBytes) {
            return partial;
        }

        @Override
        public Optional<LadderVerifier> ladder() {
            return Optional.empty();
        }

        @Override
        public void findLadder(PartialBlob blob, List<Member> holders, boolean signedOnly) {}

        @Override
        public OptionalLong wanted() {
            return OptionalLong.empty();
        }

        @Override
        public void confirmSize() {}

        @Override
        public void received() {}

        @Override
        public void mediaType(String type) {}

        @Override
        public void release(ByteRange range) {
            released.add(range);
        }
    }

    @BeforeEach
    void open() throws Exception {
        partial = store.receive(blob.digest(), blob.size());
        chunks.open(partial);
    }

    @AfterEach
    void close() throws Exception {
        partial.close();
        store.close();
    }

    private ByteBuffer right(int chunk, int from, int to) {
        return ByteBuffer.wrap(blob.bytes(), chunk * Chunk.SIZE_BYTES + from, to - from)
                .slice();
    }

    private static ByteBuffer wrong(int length) {
        return ByteBuffer.wrap(new byte[length]);
    }

    private void write(ChunkClaim claim, int from, ByteBuffer bytes) throws IOException {
        chunks.write(claim, partial, (long) claim.chunk() * Chunk.SIZE_BYTES + from, bytes);
        assertThat(bytes.hasRemaining()).as("the read goes on in any case").isFalse();
    }

    private ChunkClaim.Hashes hash(int chunk) {
        return hashOf(right(chunk, 0, Chunk.SIZE_BYTES));
    }

    private static ChunkClaim.Hashes hashOf(ByteBuffer bytes) {
        return new ChunkClaim.Hashes(Digest.of(bytes), null);
    }

    private static ChunkClaim.Sender neighbour(int number) {
        return new ChunkClaim.Sender(TestHolders.member(number), false);
    }

    private byte[] inFile(int chunk) throws IOException {
        try (BlobFile file = partial.open()) {
            return file.read(Chunk.range(chunk, blob.size()));
        }
    }

    private void assertRight(int chunk) throws IOException {
        byte[] expected = new byte[Chunk.SIZE_BYTES];
        right(chunk, 0, Chunk.SIZE_BYTES).get(expected);
        assertThat(inFile(chunk)).isEqualTo(expected);
    }

    @Test
    void anUncheckedChunkFromAMemberIsNotKeptUnderAProvisionalName() throws Exception {
        Digest name = new PrivateNames(new byte[PrivateNames.KEY_BYTES]).provisional(ImageName.parse("a.test/b:c"), 1);
        partial.close();
        partial = store.receive(name, blob.size());
        ArrivingChunks provisional = new ArrivingChunks(new Releases(), evidence);
        provisional.open(partial);
        ChunkClaim fromMember = provisional.claim(partial, 0);
        ChunkClaim fromOrigin = provisional.claim(partial, 1);
        provisional.write(fromMember, partial, 0, right(0, 0, Chunk.SIZE_BYTES));
        provisional.write(fromOrigin, partial, Chunk.SIZE_BYTES, right(1, 0, Chunk.SIZE_BYTES));
        provisional.received(fromMember, hash(0), neighbour(1));
        provisional.received(fromOrigin, hash(1), REGISTRY);

        provisional.end();

        assertThat(partial.has(0)).isFalse();
        assertThat(partial.has(1)).isTrue();
    }

    @Test
    void aSlowReadWritesNothingIntoAChunkThatAnotherHasBegun() throws Exception {
        ChunkClaim liar = chunks.claim(partial, 1);
        write(liar, 0, wrong(1000));

        ChunkClaim registry = chunks.claim(partial, 1);
        write(registry, 0, right(1, 0, 500_000));
        write(liar, 1000, wrong(16_384));
        write(registry, 500_000, right(1, 500_000, Chunk.SIZE_BYTES));
        write(liar, 17_384, wrong(16_384));

        assertThat(chunks.received(registry, hash(1), REGISTRY)).isTrue();
        write(liar, 33_768, wrong(16_384)); // before the mark
        chunks.vouchFor(registry, partial);
        write(liar, 50_152, wrong(16_384)); // and behind it

        assertThat(partial.has(1)).isTrue();
        assertRight(1);
        assertThat(released).containsExactly(Chunk.range(1, blob.size()));
        assertThat(chunks.vouchesFor(Chunk.range(1, blob.size()))).isTrue();
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2, 3})
    void ofTwoChunksInOneBufferOnlyTheClaimedOnesAreWritten(int finishedByAnother) throws Exception {
        Map<Integer, ChunkClaim.Hashes> reported = new HashMap<>();
        ChunkWriter writer = new ChunkWriter(
                chunks, partial, 0, ChunkWriter.Plain.ALWAYS, (claim, hashes) -> reported.put(claim.chunk(), hashes));
        ChunkClaim other = chunks.claim(partial, finishedByAnother);
        write(other, 0, wrong(Chunk.SIZE_BYTES));
        chunks.received(other, hashOf(wrong(Chunk.SIZE_BYTES)), neighbour(1));

        WriteBehind behind = new WriteBehind(writer, new ByteRange(0, blob.size()), partial.buffers());
        behind.write(0, ByteBuffer.wrap(blob.bytes()));
        behind.finish();

        for (int chunk = 0; chunk < CHUNKS; chunk++) {
            assertThat(reported).containsEntry(chunk, hash(chunk));
            if (chunk == finishedByAnother) {
                assertThat(inFile(chunk)).isEqualTo(new byte[Chunk.SIZE_BYTES]);
            } else {
                assertRight(chunk);
            }
        }
    }

    @Test
    void readIsNotCreditedWithChunkThatAnotherReadWrites() throws Exception {
        ChunkClaim first = chunks.claim(partial, 0);
        write(first, 0, right(0, 0, Chunk.SIZE_BYTES));
        ChunkClaim second = chunks.claim(partial, 0);

        assertThat(chunks.received(first, hash(0), REGISTRY)).isFalse();
        chunks.vouchFor(first, partial);
        assertThat(partial.has(0)).as("the other writes it still").isFalse();

        write(second, 0, right(0, 0, Chunk.SIZE_BYTES));
        assertThat(chunks.received(second, hash(0), REGISTRY)).isTrue();
    }

    @Test
    void aChunkThatIsThereWholeIsNotWrittenAgainUntilItIsGivenUp() throws Exception {
        ChunkClaim first = chunks.claim(partial, 2);
        write(first, 0, wrong(Chunk.SIZE_BYTES));
        chunks.received(first, hashOf(wrong(Chunk.SIZE_BYTES)), neighbour(1));

        ChunkClaim late = chunks.claim(partial, 2);
        write(late, 0, right(2, 0, Chunk.SIZE_BYTES));
        assertThat(inFile(2)).containsOnly(0);

        chunks.giveUp(first);
        chunks.vouchFor(first, partial);
        assertThat(partial.has(2)).isFalse();

        ChunkClaim again = chunks.claim(partial, 2);
        write(again, 0, right(2, 0, Chunk.SIZE_BYTES));
        assertThat(chunks.received(again, hash(2), REGISTRY)).isTrue();
        chunks.vouchFor(again, partial);
        assertRight(2);
    }

    @Test
    void nothingIsWrittenBehindTheEnd() throws Exception {
        ChunkClaim whole = chunks.claim(partial, 0);
        write(whole, 0, right(0, 0, Chunk.SIZE_BYTES));
        chunks.received(whole, hash(0), neighbour(1));
        ChunkClaim half = chunks.claim(partial, 1);
        write(half, 0, right(1, 0, 1000));

        chunks.end();
        partial.write(Chunk.SIZE_BYTES, right(1, 0, Chunk.SIZE_BYTES));
        write(half, 1000, wrong(1000));
        write(chunks.claim(partial, 1), 0, wrong(1000));

        assertThat(partial.has(0))
                .as("what nobody vouched for counts for the proof")
                .isTrue();
        assertThat(chunks.vouchesFor(Chunk.range(0, blob.size()))).isFalse();
        assertRight(1);
    }

    @Test
    void aMendedChunkIsWrittenUnlessItCountsAsPresent() throws Exception {
        ChunkClaim.ReceivedChunk right = new ChunkClaim.ReceivedChunk(hash(3), null, neighbour(1));
        byte[] bytes = new byte[Chunk.SIZE_BYTES];
        right(3, 0, Chunk.SIZE_BYTES).get(bytes);
        ChunkClaim changed = chunks.claim(partial, 3);
        write(changed, 0, wrong(Chunk.SIZE_BYTES));
        chunks.received(changed, hashOf(wrong(Chunk.SIZE_BYTES)), neighbour(1));

        assertThat(chunks.repair(changed, partial, bytes, right)).isTrue();
        chunks.vouchFor(changed, partial);

        assertRight(3);
        assertThat(chunks.repair(changed, partial, bytes, right)).isFalse();
    }

    @Test
    void whatCameFromWhomCountsOnceAndAddsUpToTheBlob() throws Exception {
        for (int chunk = 0; chunk < CHUNKS; chunk++) {
            ChunkClaim slow = chunks.claim(partial, chunk);
            ChunkClaim claim = chunks.claim(partial, chunk);
            write(claim, 0, right(chunk, 0, Chunk.SIZE_BYTES));
            if (chunk == 0) {
                chunks.received(claim, hash(chunk), neighbour(2));
            } else {
                chunks.received(claim, hash(chunk), REGISTRY);
            }
            chunks.received(slow, hash(chunk), REGISTRY);
        }
        chunks.end();

        assertThat(chunks.receivedBySource())
                .containsOnly(
                        Map.entry(
                                new ChunkClaim.From(
                                        "peer", TestHolders.member(2).name(), false),
                                (long) Chunk.SIZE_BYTES),
                        Map.entry(
                                new ChunkClaim.From("origin", "https://registry.test", false),
                                (CHUNKS - 1L) * Chunk.SIZE_BYTES));
    }

    @Test
    void aDiscardedChunkIsNotCompleteForAnEarlierRead() throws Exception {
        ChunkClaim slow = chunks.claim(partial, 1);
        ChunkClaim corrupt = chunks.claim(partial, 1);
        chunks.received(corrupt, hashOf(wrong(Chunk.SIZE_BYTES)), neighbour(1));

        chunks.giveUp(corrupt);

        assertThat(chunks.received(slow, hash(1), neighbour(2))).isFalse();
    }

    @Test
    void aChunkThatIsDiscardedAfterASecondReadReportedItIsRequestedAgain() throws Exception {
        List<SwarmEvent> reported = new ArrayList<>();
        TestSwarmClient swarm = new TestSwarmClient(new SilentHome(), false) {
            @Override
            public void happened(SwarmEvent event) {
                reported.add(event);
            }
        };
        ChunkClaim present = chunks.claim(partial, 0);
        write(present, 0, right(0, 0, Chunk.SIZE_BYTES));
        chunks.received(present, hash(0), REGISTRY);
        chunks.keep(present, partial);
        ChunkClaim corrupt = chunks.claim(partial, 1);
        chunks.received(corrupt, hashOf(wrong(Chunk.SIZE_BYTES)), neighbour(1));
        assertThat(chunks.received(chunks.claim(partial, 1), hash(1), neighbour(2)))
                .isTrue();
        chunks.giveUp(corrupt);

        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
                MemoryOrigin origin = new MemoryOrigin()) {
            ChunkCheck check = new ChunkCheck(
                    new SwarmEngine(
                            swarm,
                            new SwarmPulls(store),
                            new TestHolders(),
                            origin,
                            new MemoryTransport(),
                            RateLimiter.NONE,
                            Reputation.inMemory(InstantSource.system()),
                            threads,
                            Timeouts.STRETCHED),
                    chunks,
                    new PullEvents(blob.digest(), swarm, System::nanoTime),
                    evidence,
                    new BlobTrace(blob.digest(), journal, new Meters(new SimpleMeterRegistry())));
            check.check(0, null);
            check.check(1, null);
            check.check(1, null);
        }

        assertThat(reported)
                .containsExactly(
                        new SwarmEvent.Unvouched(blob.digest(), 0),
                        new SwarmEvent.Checked(blob.digest(), 1, false),
                        new SwarmEvent.Unvouched(blob.digest(), 1));
    }
}
