package ringpull.jobs.scrub;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.Ladder;
import ringpull.core.blob.LadderVerification;
import ringpull.core.blob.Verification;
import ringpull.core.files.FileProblem;
import ringpull.core.hash.HashThreads;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.Pools;
import ringpull.core.metrics.Meters;
import ringpull.host.os.IdlePriority;
import ringpull.store.BlobStore;
import ringpull.store.StoredBlob;

/**
 * Verifies stored blobs. A blob with a ladder is verified on all cores, in any chunk order. A blob without one is
 * hashed sequentially, and the resulting ladder is saved. A damaged blob is removed from the inventory immediately, and
 * only its corrupt chunks are downloaded again. Thread-safe.
 */
public final class Verifier implements AutoCloseable {
    private static final FoldedLog log = FoldedLog.of(Verifier.class);

    /** Number of chunks that a thread claims at a time. */
    private static final int BATCH_CHUNKS = 2 * LadderVerification.LANES;

    private static final int STEP_BYTES = 256 << 10;

    private final BlobStore store;
    private final Damage damage;
    private final Meters meters;
    private final int cores = Pools.workers();
    private final HashThreads threads = new HashThreads("verify");

    /**
     * Receives the number of bytes just checked. May be called from several threads, and may block to limit the rate.
     */
    public interface Progress {
        void verified(long bytes) throws InterruptedException;
    }

    public Verifier(BlobStore store, Damage damage, Meters meters) {
        this.store = store;
        this.damage = damage;
        this.meters = meters;
    }

    /** Verifies a blob on all cores, and waits for the result. An interrupt cancels the verification. */
    public Verified verify(Digest digest, Progress progress) throws InterruptedException {
        return verify(
                digest,
                (verification, file) -> onEveryCore(verification, file, progress),
                // Use callAll, because it cancels the task if this thread is interrupted.
                file -> threads.callAll(List.<Callable<Verification>>of(() -> inOrder(file, progress)))
                        .getFirst());
    }

    /** Verifies a blob on one thread at idle priority, and waits for the result. */
    Verified verifyIdly(Digest digest, Progress progress) throws InterruptedException {
        return verify(
                digest,
                (verification, file) ->
                        IdlePriority.call(() -> take(verification, file, new AtomicInteger(), progress)),
                file -> IdlePriority.call(() -> inOrder(file, progress)));
    }

    /** Verifies every chunk against the ladder, and returns the chunks that do not match. */
    private interface Check {
        BitSet run(LadderVerification verification, BlobFile file) throws IOException, InterruptedException;
    }

    /** Hashes a blob that has no ladder. */
    private interface Hash {
        Verification run(BlobFile file) throws IOException, InterruptedException;
    }

    private Verified verify(Digest digest, Check check, Hash hash) throws InterruptedException {
        Optional<StoredBlob> blob = store.find(digest);
        try (BlobFile file = store.inspect(digest).orElse(null)) {
            if (blob.isEmpty() || file == null) {
                return store.fault(digest).isPresent()
                        ? new Verified(digest, 0, Verified.Outcome.FAILED, 0, "it cannot be read: see ringpull status")
                        : new Verified(digest, 0, Verified.Outcome.GONE, 0, "it is not in the store");
            }
            Optional<Ladder> ladder = store.ladder(digest);
            BitSet damaged = ladder.isPresent()
                    ? check.run(new LadderVerification(digest, ladder.get()), file)
                    : keepLadder(hash, file);
            if (!isHere(digest)) {
                return new Verified(digest, 0, Verified.Outcome.GONE, 0, "it was removed in the meantime");
            }
            meters.verified(file.sizeBytes(), damaged.cardinality());
            if (damaged.isEmpty()) {
                return new Verified(digest, file.sizeBytes(), Verified.Outcome.SOUND, 0, "");
            }
            String note = damage.found(digest, damaged);
            return new Verified(digest, file.sizeBytes(), Verified.Outcome.DAMAGED, damaged.cardinality(), note);
        } catch (IOException e) {
            log.warn("{} cannot be verified: {}", digest, e.toString());
            if (e instanceof BlobFile.Unreadable unreadable) {
                store.setAside(digest, unreadable);
            }
            return new Verified(digest, 0, Verified.Outcome.FAILED, 0, FileProblem.describe(e));
        }
    }

    /** Returns whether the blob is still stored. An evicted file occupies disk space until its readers close it. */
    private boolean isHere(Digest digest) {
        return store.find(digest).isPresent();
    }

    private BitSet onEveryCore(LadderVerification verification, BlobFile file, Progress progress)
            throws IOException, InterruptedException {
        AtomicInteger next = new AtomicInteger();
        List<Callable<BitSet>> workers = new ArrayList<>();
        for (int i = 0; i < Math.min(cores, 1 + verification.links() / BATCH_CHUNKS); i++) {
            workers.add(() -> take(verification, file, next, progress));
        }
        BitSet failed = new BitSet();
        threads.callAll(workers).forEach(failed::or);
        return failed;
    }

    /** Verifies batches of chunks until none is left or the blob is removed. Returns the corrupt chunks. */
    private BitSet take(LadderVerification verification, BlobFile file, AtomicInteger next, Progress progress)
            throws IOException, InterruptedException {
        BitSet failed = new BitSet();
        int links = verification.links();
        for (int from = next.getAndAdd(BATCH_CHUNKS);
                from < links && isHere(file.digest());
                from = next.getAndAdd(BATCH_CHUNKS)) {
            int end = Math.min(from + BATCH_CHUNKS, links);
            failed.or(ReadGuard.failing(verification, file, from, end));
            progress.verified(
                    Math.min((long) end * Chunk.SIZE_BYTES, file.sizeBytes()) - (long) from * Chunk.SIZE_BYTES);
        }
        return failed;
    }

    private Verification inOrder(BlobFile file, Progress progress) throws IOException, InterruptedException {
        Verification verification = new Verification(file.digest());
        ByteBuffer step = ByteBuffer.allocateDirect(STEP_BYTES);
        while (verification.hashedBytes() < file.sizeBytes()
                && isHere(file.digest())
                && file.channel().read(step.clear(), verification.hashedBytes()) > 0) {
            int length = step.flip().remaining();
            verification.update(step);
            progress.verified(length);
        }
        return verification;
    }

    /** Hashes the blob, and saves the ladder if the digest matches. Otherwise returns all chunks as corrupt. */
    private BitSet keepLadder(Hash hash, BlobFile file) throws IOException, InterruptedException {
        BitSet all = new BitSet();
        all.set(0, Math.max(1, Chunk.count(file.sizeBytes())));
        Verification verification;
        try {
            verification = hash.run(file);
        } catch (IOException e) {
            throw ReadGuard.unreadable(new ByteRange(0, file.sizeBytes()), e);
        }
        try {
            store.keepLadder(verification.finish());
            return new BitSet();
        } catch (DigestMismatch e) {
            return all;
        }
    }

    @Override
    public void close() {
        threads.close();
    }
}
