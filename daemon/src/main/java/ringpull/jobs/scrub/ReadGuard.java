package ringpull.jobs.scrub;

import java.io.IOException;
import java.lang.ref.SoftReference;
import java.nio.channels.ClosedChannelException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Ladder;
import ringpull.core.blob.LadderProof;
import ringpull.core.hash.HashThreads;
import ringpull.core.limits.Caches;
import ringpull.core.limits.ClientShare;
import ringpull.core.metrics.Meters;
import ringpull.store.BlobStore;

/**
 * Verifies chunks of complete blobs against their ladders before they are sent. The result is cached, one bit per chunk, until
 * it expires or the file is modified, so repeated reads go straight from the file to the socket. A blob without a ladder is not
 * checked here; the scrubber computes its ladder. Thread-safe.
 *
 * <p>Only data for clients on this host is checked. Other members verify what they read, so the data port sends files
 * unchecked.
 */
public final class ReadGuard implements AutoCloseable {
    /** How long a verification result is cached. */
    static final Duration KEPT = Duration.ofHours(1);

    /** The number of chunks that are verified together. */
    static final int WINDOW_CHUNKS = LadderProof.LANES;

    private static final int SMALL_BYTES = 256 << 10;
    private static final int BLOBS_MAX = 4096;

    private final BlobStore store;
    private final Damage damage;
    private final Meters meters;
    private final HashThreads hashing = new HashThreads("check");

    private final Map<Digest, Seen> blobs;

    /** The verified chunks of one version of a blob's file. */
    private static final class Seen {
        private final long stamp;

        private final BitSet sound = new BitSet();
        private volatile SoftReference<LadderProof> proof = new SoftReference<>(null);

        Seen(long stamp) {
            this.stamp = stamp;
        }

        synchronized int soundEnd(int chunk) {
            return sound.nextClearBit(chunk);
        }

        synchronized void sound(int first, int end) {
            sound.set(first, end);
        }
    }

    public ReadGuard(BlobStore store, Damage damage, Meters meters, LongSupplier nanoTime) {
        this.store = store;
        this.damage = damage;
        this.meters = meters;
        this.blobs = Caches.map(BLOBS_MAX, KEPT, nanoTime);
    }

    /**
     * Returns the end of the intact data at the start of this range, and verifies chunks that have no cached result. If it
     * returns the start, the first chunk is damaged: the blob is no longer complete, and the next request joins the download
     * that repairs it. Blocks on the disk and on hashing; call it on a virtual thread.
     */
    public long soundEnd(BlobFile file, ByteRange wanted) throws IOException, InterruptedException {
        Digest digest = file.digest();
        Seen seen = seen(digest);
        int first = (int) (wanted.offset() / Chunk.SIZE_BYTES);
        int chunks = Math.max(1, Chunk.count(file.sizeBytes()));
        int end = seen.soundEnd(first);
        if (end > first) {
            return end(end, wanted);
        }
        Optional<LadderProof> proof = proof(digest, seen);
        if (proof.isEmpty()) {
            return wanted.end();
        }
        // Manifests and configs are verified at once, ahead of clients that wait for their turn with large files.
        ClientShare client = file.sizeBytes() <= SMALL_BYTES ? ClientShare.ALL : ClientShare.current();
        ClientShare.Slot turn = client.acquire(ClientShare.Work.VERIFICATION);
        end = seen.soundEnd(first);
        if (end > first) { // another reader verified it in the meantime
            turn.close();
            return end(end, wanted);
        }
        int checked = Math.min(Math.min(chunks, first + WINDOW_CHUNKS), Math.max(first + 1, Chunk.count(wanted.end())));
        BitSet failed = hashing.call(() -> {
            try (turn) { // held until the work ends, even if the client disconnects
                BitSet bad = failing(proof.get(), file, first, checked);
                seen.sound(first, bad.isEmpty() ? checked : bad.nextSetBit(0));
                return bad;
            }
        });
        if (failed.get(first)) {
            repair(digest, proof.get());
        }
        return end(failed.isEmpty() ? checked : failed.nextSetBit(0), wanted);
    }

    private static long end(int chunk, ByteRange wanted) {
        return Math.clamp((long) chunk * Chunk.SIZE_BYTES, wanted.offset(), wanted.end());
    }

    private Seen seen(Digest digest) throws IOException {
        long stamp = store.stamp(digest);

        synchronized (blobs) {
            Seen known = blobs.get(digest);
            if (known == null || known.stamp != stamp) {
                known = new Seen(stamp);
                blobs.put(digest, known);
            }
            return known;
        }
    }

    private Optional<LadderProof> proof(Digest digest, Seen seen) throws IOException {
        @Nullable LadderProof known = seen.proof.get();
        if (known != null) {
            return Optional.of(known);
        }
        Optional<Ladder> ladder = store.ladder(digest);
        Optional<LadderProof> proof = ladder.map(rungs -> new LadderProof(digest, rungs));
        proof.ifPresent(made -> seen.proof = new SoftReference<>(made));
        return proof;
    }

    /** Returns the chunks that do not match the ladder or cannot be read. */
    static BitSet failing(LadderProof proof, BlobFile file, int first, int end) throws IOException {
        BitSet wanted = new BitSet();
        wanted.set(first, end);
        try {
            return proof.check(file, wanted);
        } catch (ClosedChannelException e) {
            throw e;
        } catch (IOException e) {
            if (end - first == 1) {
                return wanted;
            }
            BitSet failed = new BitSet();
            for (int chunk = first; chunk < end; chunk++) {
                failed.or(failing(proof, file, chunk, chunk + 1));
            }
            return failed;
        }
    }

    /** Finds all damaged chunks, so that the rest are known to be intact, and has them downloaded again. */
    private void repair(Digest digest, LadderProof proof) throws IOException, InterruptedException {
        BitSet damaged = new BitSet();
        try (BlobFile file = store.inspect(digest).orElse(null)) {
            if (file == null) {
                return; // another reader was first
            }
            List<Callable<BitSet>> windows = new ArrayList<>();
            for (int from = 0; from < proof.links(); from += WINDOW_CHUNKS) {
                int first = from;
                int end = Math.min(proof.links(), from + WINDOW_CHUNKS);
                windows.add(() -> failing(proof, file, first, end));
            }
            hashing.callAll(windows).forEach(damaged::or);
            meters.verified(file.sizeBytes(), damaged.cardinality());
        }
        blobs.remove(digest);
        if (!damaged.isEmpty()) {
            damage.found(digest, damaged);
        }
    }

    @Override
    public void close() {
        hashing.close();
    }
}
