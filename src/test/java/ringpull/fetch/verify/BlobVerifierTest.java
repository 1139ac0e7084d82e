package ringpull.fetch.verify;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.Slow;
import ringpull.cluster.blame.ChunkRereader;
import ringpull.cluster.blame.Evidence;
import ringpull.cluster.blame.PendingEvidence;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.ring.Ladders;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Ladder;
import ringpull.core.blob.Rungs;
import ringpull.core.blob.Verification;
import ringpull.core.blob.VerifiedBlob;
import ringpull.core.config.Config;
import ringpull.core.hash.HashThreads;
import ringpull.core.trace.Journal;
import ringpull.fetch.TestHolders;
import ringpull.store.PartialBlob;
import ringpull.store.TestBlob;
import ringpull.store.rocksdb.RocksBlobStore;
import ringpull.transport.Await;

@Slow
class BlobVerifierTest {
    private static final int BYTES = (int) LadderSearch.BLOB_BYTES_MIN;

    @TempDir
    Path directory;

    private static class Nobody implements VerificationListener {
        @Override
        public void release(BitSet chunks) {}

        @Override
        public void releaseVerified(BitSet chunks) {}

        @Override
        public void verified() {}

        @Override
        public void progressed() {}
    }

    /** It is this disk's fault, and no holder's. */
    @Test
    void unreadableBytesNeitherPassNorFailLadderVerification() throws Exception {
        TestBlob blob = TestBlob.of(1, BYTES);
        try (RocksBlobStore store = RocksBlobStore.open(directory, Config.Store.UNLIMITED, InstantSource.system());
                HashThreads hashing = new HashThreads("proof");
                PartialBlob partial = store.receive(blob.digest(), BYTES)) {
            BlobVerifier blobVerifier = new BlobVerifier(new Nobody(), search(blob), hashing, noHints(blob));
            blobVerifier.begin(partial);
            blobVerifier.findLadder(partial, List.of(TestHolders.member(1)), false);
            assertThat(blobVerifier.ladder()).isPresent();
            blob.write(partial, 0, BYTES);
            partial.received(new ByteRange(0, BYTES));
            Path file = directory.resolve("partial").resolve(blob.digest().hex());
            try (FileChannel lost = FileChannel.open(file, StandardOpenOption.WRITE)) {
                lost.truncate(BYTES / 2);
            }

            assertThat(blobVerifier.verdict(nanos -> {})).isInstanceOf(VerificationResult.Unreadable.class);
            blobVerifier.close();
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void chunksThatTheLadderHasNotSeenAreAllReadBack(boolean isDamaged) throws Exception {
        int size = BYTES + 2 * Chunk.SIZE_BYTES + 9;
        TestBlob blob = TestBlob.of(2, size);
        try (RocksBlobStore store = RocksBlobStore.open(directory, Config.Store.UNLIMITED, InstantSource.system());
                HashThreads hashing = new HashThreads("proof");
                PartialBlob partial = store.receive(blob.digest(), size)) {
            BlobVerifier verifier = new BlobVerifier(new Nobody(), search(blob), hashing, noHints(blob));
            verifier.begin(partial);
            verifier.findLadder(partial, List.of(TestHolders.member(1)), false);
            blob.write(partial, 0, size);
            if (isDamaged) {
                partial.write(BYTES, ByteBuffer.wrap(new byte[] {(byte) ~blob.bytes()[BYTES]}));
            }
            partial.received(new ByteRange(0, size));

            assertThat(verifier.verdict(nanos -> {}))
                    .isInstanceOf(isDamaged ? VerificationResult.Refuted.class : VerificationResult.Verified.class);
            assertThat(verifier.ladder().isPresent()).isEqualTo(!isDamaged);
            verifier.close();
        }
    }

    @Test
    void resultOfAnAbandonedAttemptDoesNotCountForTheNext() throws Exception {
        TestBlob blob = TestBlob.of(3, 100);
        Semaphore finish = new Semaphore(0);
        Nobody slow = new Nobody() {
            @Override
            public void verified() {
                finish.acquireUninterruptibly();
            }
        };
        try (RocksBlobStore store = RocksBlobStore.open(directory, Config.Store.UNLIMITED, InstantSource.system());
                HashThreads hashing = new HashThreads("proof");
                PartialBlob partial = store.receive(blob.digest(), 100)) {
            BlobVerifier verifier = new BlobVerifier(slow, search(blob), hashing, noHints(blob));
            verifier.begin(partial);
            blob.write(partial, 0, 100);
            partial.received(new ByteRange(0, 100));
            verifier.received();
            Await.until("the hash thread has its result", finish::hasQueuedThreads);

            FutureTask<Boolean> restart = new FutureTask<>(() -> {
                verifier.close();
                partial.reset();
                verifier.begin(partial);
                return true;
            });
            Thread download = Thread.ofPlatform().start(restart);
            Await.until(
                    "the restart waits or has ended",
                    () -> restart.isDone() || download.getState() == Thread.State.BLOCKED);
            finish.release();
            restart.get();
            partial.write(0, ByteBuffer.allocate(100));
            partial.received(new ByteRange(0, 100));

            assertThat(verifier.verdict(_ -> {})).isInstanceOf(VerificationResult.Refuted.class);
            verifier.close();
        }
    }

    /** The leader has the right blob in each case. */
    @ParameterizedTest
    @CsvSource({"-1, -1", "20, -1", "31, -1", "-1, 20", "-1, 31"})
    void hintsNeverChangeTheResult(int wrongRung, int wrongChunk) throws Exception {
        int size = 132 * Chunk.SIZE_BYTES + 9;
        Verification whole = Verification.unnamed();
        whole.update(ByteBuffer.allocate(size));
        VerifiedBlob zeros = whole.name();
        List<byte[]> rungs = Rungs.split(ByteBuffer.wrap(zeros.ladder().page(0)));
        if (wrongRung >= 0) {
            rungs.set(wrongRung, new byte[Ladder.RUNG_BYTES]);
        }
        // The clock stops after the first group, so the verifier waits for the hints however long they take.
        AtomicLong ticks = new AtomicLong();
        Hints.Setup hints = new Hints.Setup(
                HintsTest.following(first -> Optional.of(rungs.subList(first, rungs.size()))),
                Thread::startVirtualThread,
                Duration.ofHours(1),
                () -> Math.min(2 * Hints.GROUP, ticks.incrementAndGet()) * 1_000_000);
        try (RocksBlobStore store = RocksBlobStore.open(directory, Config.Store.UNLIMITED, InstantSource.system());
                HashThreads hashing = new HashThreads("proof");
                PartialBlob partial = store.receive(zeros.digest(), size)) {
            BlobVerifier verifier = new BlobVerifier(new Nobody(), search(TestBlob.of(1, 1)), hashing, hints);
            verifier.begin(partial);
            if (wrongChunk >= 0) {
                partial.write((long) wrongChunk * Chunk.SIZE_BYTES, ByteBuffer.wrap(new byte[] {1}));
            }
            partial.received(new ByteRange(0, size));

            assertThat(verifier.verdict(_ -> {}))
                    .isInstanceOf(
                            wrongChunk >= 0 ? VerificationResult.Refuted.class : VerificationResult.Verified.class);
            byte[] served = store.growingLadderPage(zeros.digest(), 0).orElseThrow();
            assertThat(Arrays.equals(served, zeros.ladder().page(0))).isEqualTo(wrongChunk < 0);
            assertThat(store.growingLadderPage(zeros.digest(), 1)).isEmpty();
            verifier.close();
        }
    }

    private static Hints.Setup noHints(TestBlob blob) {
        HintSource none = new HintSource(blob.digest(), Ladders.NONE, TestHolders.member(1)::id);
        return new Hints.Setup(none, Runnable::run, Duration.ZERO, System::nanoTime);
    }

    private static LadderSearch search(TestBlob blob) throws Exception {
        Ladder ladder = blob.verification().ladder();
        Ladders ladders = (member, digest, sizeBytes) -> Optional.of(new Ladders.Offer(ladder, List.of()));
        Evidence evidence = new PendingEvidence(
                        Reputation.inMemory(InstantSource.system()),
                        ChunkRereader.NONE,
                        new Journal(InstantSource.system()))
                .of(blob.digest());
        return new LadderSearch(blob.digest(), ladders, evidence, Runnable::run);
    }
}
