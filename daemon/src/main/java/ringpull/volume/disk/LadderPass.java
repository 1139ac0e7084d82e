package ringpull.volume.disk;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.util.BitSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.LadderVerification;
import ringpull.volume.list.LentFile;

/** Fills the parts of a copy on several threads, and verifies each against the ladder. Used once. */
final class LadderPass {
    /** One thread hashes the chunks of a part side by side. */
    private static final long PART_BYTES = (long) LadderVerification.LANES * Chunk.SIZE_BYTES;

    /** The threads for all files together. Most file systems serialize the writes to one file, but not its reads and its writeback. */
    private static final int THREADS = Math.min(Runtime.getRuntime().availableProcessors(), 16);

    /** The threads are reused, because each has buffers for hashing. */
    private static final ExecutorService POOL = Executors.newCachedThreadPool(
            Thread.ofPlatform().daemon().name("copy-", 0).factory());

    private static final AtomicInteger RUNNING = new AtomicInteger();

    private final BlobFile copy;
    private final LadderVerification verification;
    private final Filler filler;
    private final Progress progress;
    private final AtomicLong nextOffset = new AtomicLong();
    private long verifiedBytes;

    interface Filler {
        void fill(ByteRange part) throws IOException;
    }

    /** Receives the number of bytes verified so far, and may end the pass. */
    interface Progress {
        void verified(long bytes) throws IOException;
    }

    LadderPass(LentFile original, FileChannel copy, Filler filler, Progress progress) {
        this.copy = new BlobFile(original.blob().digest(), original.blob().sizeBytes(), copy);
        this.verification = new LadderVerification(original.blob().digest(), original.ladder());
        this.filler = filler;
        this.progress = progress;
    }

    /** Returns whether the copy is the blob. No thread uses the files when this returns or throws. */
    boolean run() throws InterruptedException {
        int count = Math.clamp(copy.sizeBytes() / PART_BYTES, 1, Math.ceilDiv(THREADS, RUNNING.incrementAndGet()));
        CompletableFuture<Void> all = CompletableFuture.allOf(IntStream.range(0, count)
                .mapToObj(_ -> CompletableFuture.runAsync(this::takeParts, POOL))
                .toArray(CompletableFuture<?>[]::new));
        try {
            all.get();
            return verification.unverified().isEmpty() && copy.channel().size() == copy.sizeBytes();
        } catch (IOException | ExecutionException e) {
            return false;
        } finally {
            RUNNING.decrementAndGet();
            nextOffset.set(copy.sizeBytes());
            all.join(); // also throws what a thread has thrown
        }
    }

    private void takeParts() {
        try {
            for (long at = nextOffset.getAndAdd(PART_BYTES);
                    at < copy.sizeBytes();
                    at = nextOffset.getAndAdd(PART_BYTES)) {
                ByteRange part = new ByteRange(at, Math.min(PART_BYTES, copy.sizeBytes() - at));
                filler.fill(part);
                BitSet chunks = new BitSet();
                chunks.set(Chunk.count(at), Chunk.count(part.end()));
                if (!verification.check(copy, chunks).isEmpty()) {
                    return;
                }
                count(part.length());
            }
        } catch (IOException e) {
            // The remaining chunks stay unverified.
        } finally {
            nextOffset.set(copy.sizeBytes()); // a failure stops the other threads
        }
    }

    private synchronized void count(long bytes) throws IOException {
        verifiedBytes += bytes;
        progress.verified(verifiedBytes);
    }
}
