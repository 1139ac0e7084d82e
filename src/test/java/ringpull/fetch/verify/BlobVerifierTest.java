package ringpull.fetch.verify;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.InstantSource;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.cluster.blame.ChunkRereader;
import ringpull.cluster.blame.Evidence;
import ringpull.cluster.blame.PendingEvidence;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.ring.Ladders;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Ladder;
import ringpull.core.config.Config;
import ringpull.core.hash.HashThreads;
import ringpull.core.trace.Journal;
import ringpull.fetch.TestHolders;
import ringpull.store.PartialBlob;
import ringpull.store.TestBlob;
import ringpull.store.rocksdb.RocksBlobStore;
import ringpull.transport.Await;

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
            BlobVerifier blobVerifier = new BlobVerifier(new Nobody(), search(blob), hashing, System::nanoTime);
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
            BlobVerifier verifier = new BlobVerifier(new Nobody(), search(blob), hashing, System::nanoTime);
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
            BlobVerifier verifier = new BlobVerifier(slow, search(blob), hashing, System::nanoTime);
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
