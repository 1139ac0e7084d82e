package ringpull.fetch.swarm;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.cluster.blame.ChunkRereader;
import ringpull.cluster.blame.PendingEvidence;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.home.SilentHome;
import ringpull.cluster.ring.Member;
import ringpull.cluster.swarm.ChunkRun;
import ringpull.cluster.swarm.SwarmEffect;
import ringpull.cluster.swarm.SwarmEvent;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.Timeouts;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.BlobTrace;
import ringpull.core.trace.Journal;
import ringpull.fetch.TestHolders;
import ringpull.fetch.TestSwarmClient;
import ringpull.fetch.verify.LadderVerifier;
import ringpull.origin.Origin;
import ringpull.origin.OriginStream;
import ringpull.origin.StreamCopy;
import ringpull.origin.memory.MemoryOrigin;
import ringpull.store.ChunkBuffers;
import ringpull.store.PartialBlob;
import ringpull.store.TestBlob;
import ringpull.store.memory.MemoryBlobStore;
import ringpull.transport.memory.MemoryTransport;

class OriginRunTest {
    private static final int CHUNKS = Chunk.count(ChunkBuffers.BLOB_BYTES_MIN);

    private final TestBlob blob = TestBlob.of(1, CHUNKS * Chunk.SIZE_BYTES);
    private final CountDownLatch closed = new CountDownLatch(1);

    /** Sends all of a blob whatever it is asked for, and not a byte before it is closed. */
    private final class Whole implements OriginStream {
        private final Runnable whenFound;

        /** @param whenFound happens while it is found out that this one sends everything */
        Whole(Runnable whenFound) {
            this.whenFound = whenFound;
        }

        @Override
        public long sizeBytes() {
            return blob.size();
        }

        @Override
        public String mediaType() {
            return "application/octet-stream";
        }

        @Override
        public boolean authentic() {
            return true;
        }

        @Override
        public String endpoint() {
            return "https://cache.test";
        }

        @Override
        public boolean goOn() {
            whenFound.run();
            return true;
        }

        @Override
        public int read(ByteBuffer into) throws IOException {
            try {
                closed.await();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
            throw new IOException("closed");
        }

        @Override
        public void close() {
            closed.countDown();
        }
    }

    private final class Cache implements Origin {
        private final Runnable whenFound;

        Cache(Runnable whenFound) {
            this.whenFound = whenFound;
        }

        @Override
        public TagAnswer resolve(Source repository, String tag) {
            throw new AssertionError("nobody asks for a tag");
        }

        @Override
        public OriginStream open(Source repository, ContentKind kind, Digest digest, long offsetBytes) {
            throw new AssertionError("a swarm asks for runs");
        }

        @Override
        public OriginStream openRun(Source repository, Digest digest, ByteRange run) {
            return new Whole(whenFound);
        }

        @Override
        public void close() {}
    }

    private static final class Opened implements Arrival {
        private final PartialBlob partial;

        Opened(PartialBlob partial) {
            this.partial = partial;
        }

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
        public void release(ByteRange range) {}
    }

    /** Nobody would else ever close the stream: the pull knows only of reads that had begun. */
    @Test
    void aPullThatEndsWhileAReadOfTheWholeBeginsLeavesNoStreamOpen() throws Exception {
        Journal journal = new Journal(InstantSource.system());
        BlobTrace trace = new BlobTrace(blob.digest(), journal, new Meters(new SimpleMeterRegistry()));
        PullEvents events =
                new PullEvents(blob.digest(), new TestSwarmClient(new SilentHome(), false), System::nanoTime);
        try (MemoryBlobStore store = MemoryBlobStore.create();
                PartialBlob partial = store.receive(blob.digest(), blob.size());
                ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            Arrival arrival = new Opened(partial);
            ArrivingChunks chunks = new ArrivingChunks(
                    arrival,
                    new PendingEvidence(Reputation.inMemory(InstantSource.system()), ChunkRereader.NONE, journal)
                            .of(blob.digest()));
            chunks.open(partial);
            OriginRun[] run = new OriginRun[1];
            Origin cache = new Cache(() -> run[0].end());
            run[0] = new OriginRun(
                    new Repository("registry.test", "team/app"),
                    Optional.empty(),
                    cache,
                    arrival,
                    chunks,
                    events,
                    threads,
                    trace,
                    Timeouts.STRETCHED);
            SwarmRead lease = new SwarmRead(1, new ChunkRun(0, 1), events);

            Future<SwarmRead.Ended> read = threads.submit(() -> run[0].read(lease));

            boolean isClosed = closed.await(1, TimeUnit.MINUTES);
            closed.countDown(); // or a test that fails would wait for the reader
            assertThat(isClosed).isTrue();
            read.get(1, TimeUnit.MINUTES);
        }
    }

    private OriginRun gathered(MemoryOrigin origin, ArrivingChunks chunks, PullEvents events, ExecutorService threads)
            throws Exception {
        Repository repository = new Repository("registry.test", "team/app");
        origin.put(repository, ContentKind.BLOB, blob.digest(), "application/x", blob.bytes());
        BlobTrace trace = new BlobTrace(
                blob.digest(), new Journal(InstantSource.system()), new Meters(new SimpleMeterRegistry()));
        return new OriginRun(
                repository,
                Optional.empty(),
                origin,
                new Opened(chunks.partial()),
                chunks,
                events,
                threads,
                trace,
                Timeouts.STRETCHED);
    }

    private ArrivingChunks opened(PartialBlob partial) {
        InstantSource clock = InstantSource.system();
        ArrivingChunks chunks = new ArrivingChunks(
                new Opened(partial),
                new PendingEvidence(Reputation.inMemory(clock), ChunkRereader.NONE, new Journal(clock))
                        .of(blob.digest()));
        chunks.open(partial);
        return chunks;
    }

    @Test
    void aBrokenStreamIsResumedAtTheSameByte() throws Exception {
        PullEvents events =
                new PullEvents(blob.digest(), new TestSwarmClient(new SilentHome(), false), System::nanoTime);
        try (MemoryBlobStore store = MemoryBlobStore.create();
                PartialBlob partial = store.receive(blob.digest(), blob.size());
                ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            MemoryOrigin origin = new MemoryOrigin();
            ArrivingChunks chunks = opened(partial);
            OriginRun run = gathered(origin, chunks, events, threads);
            origin.breakOffAfter(3L * Chunk.SIZE_BYTES + 1001);

            for (int first = 0; first < CHUNKS; first += 3) {
                var _ = run.read(new SwarmRead(first, new ChunkRun(first, CHUNKS), events));
            }

            assertThat(origin.bytesRead()).isEqualTo(blob.size());
            try (BlobFile file = partial.open()) {
                assertThat(file.hash(new ByteRange(0, blob.size()))).isEqualTo(blob.digest());
                for (int chunk = 0; chunk < CHUNKS; chunk++) {
                    assertThat(chunks.received(chunk)
                                    .map(ChunkClaim::received)
                                    .map(whole -> whole.hashes().plain()))
                            .contains(file.hash(Chunk.range(chunk, blob.size())));
                }
            }
        }
    }

    /** The stream is cancelled one step before the end of a chunk, and then breaks or completes that chunk. */
    @ParameterizedTest
    @CsvSource({"1, true", "1, false", "0, false"})
    void aCancelledStreamLeavesItsBufferedChunksToOtherReads(int chunk, boolean breaks) throws Exception {
        PullEvents events =
                new PullEvents(blob.digest(), new TestSwarmClient(new SilentHome(), false), System::nanoTime);
        try (MemoryBlobStore store = MemoryBlobStore.create();
                PartialBlob partial = store.receive(blob.digest(), blob.size());
                ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            MemoryOrigin origin = new MemoryOrigin();
            ArrivingChunks chunks = opened(partial);
            OriginRun run = gathered(origin, chunks, events, threads);
            origin.holdFrom((chunk + 1L) * Chunk.SIZE_BYTES - StreamCopy.STEP_BYTES);
            SwarmRead lease = new SwarmRead(1, new ChunkRun(0, CHUNKS), events);
            Future<SwarmRead.Ended> read = threads.submit(() -> run.read(lease));
            origin.awaitReader();

            lease.cancel();
            ChunkClaim replacement = chunks.claim(partial, 1);
            if (breaks) {
                read.cancel(true);
            } else {
                origin.holdFrom(Long.MAX_VALUE);
            }
            threads.shutdown();

            assertThat(threads.awaitTermination(1, TimeUnit.MINUTES)).isTrue();
            assertThat(chunks.holds(replacement)).isTrue();
            assertThat(chunks.isComplete(chunk)).isFalse();
        }
    }

    @Test
    void whoFollowsAReadThatIsCancelledBeforeItBeginsGoesOn() throws Exception {
        PullEvents events =
                new PullEvents(blob.digest(), new TestSwarmClient(new SilentHome(), false), System::nanoTime);
        SwarmRead lease = new SwarmRead(1, new ChunkRun(0, 1), events);
        CountDownLatch free = new CountDownLatch(1);
        try (ExecutorService busy = Executors.newSingleThreadExecutor();
                ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            Future<?> before = busy.submit(() -> free.await(1, TimeUnit.MINUTES));
            WholeRead read = new WholeRead(lease, blob.size(), events);
            read.start(busy, () -> {}, _ -> {
                throw new AssertionError("it was cancelled");
            });
            Future<SwarmRead.Ended> follower = threads.submit(() -> read.follow(lease));

            read.cancel();

            try {
                assertThat(follower.get(1, TimeUnit.MINUTES)).isEqualTo(SwarmRead.Ended.of(SwarmEvent.Outcome.DONE));
            } finally {
                follower.cancel(true);
                free.countDown();
                before.get(1, TimeUnit.MINUTES);
            }
        }
    }

    /** It would not count the chunks that landed until then, and have them read again. */
    @Test
    void noReadWritesBeforeTheSwarmKnowsThatTheFileIsOpen() throws Exception {
        Journal journal = new Journal(InstantSource.system());
        Reputation reputation = Reputation.inMemory(InstantSource.system());
        List<Boolean> wasOpen = new ArrayList<>();
        SwarmPull[] pull = new SwarmPull[1];
        SwarmClient swarmClient = new TestSwarmClient(new SilentHome(), false) {
            @Override
            public void happened(SwarmEvent event) {
                if (event instanceof SwarmEvent.Opened) {
                    wasOpen.add(pull[0].chunks().isOpen());
                }
            }
        };
        try (MemoryBlobStore store = MemoryBlobStore.create();
                PartialBlob partial = store.receive(blob.digest(), blob.size());
                ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            pull[0] = new SwarmPull(
                    new SwarmEngine(
                            swarmClient,
                            new SwarmPulls(store),
                            new TestHolders(),
                            new Cache(() -> {}),
                            new MemoryTransport(),
                            RateLimiter.NONE,
                            reputation,
                            threads,
                            Timeouts.STRETCHED),
                    new PullPlan(List.of(), List::of, Optional::empty, true, PullPlan.Fallback.NONE),
                    new Opened(partial),
                    new PendingEvidence(reputation, ChunkRereader.NONE, journal).of(blob.digest()),
                    new BlobTrace(blob.digest(), journal, new Meters(new SimpleMeterRegistry())));
            pull[0].perform(new SwarmEffect.Started(blob.digest(), 1));
            pull[0].perform(new SwarmEffect.Open(blob.digest(), blob.size()));
            pull[0].perform(new SwarmEffect.Present(blob.digest()));

            pull[0].download();

            assertThat(wasOpen).containsExactly(false);
            assertThat(pull[0].chunks().isOpen()).isTrue();
        }
    }
}
