package ringpull.jobs.scrub;

import java.io.EOFException;
import java.io.IOException;
import java.lang.ref.SoftReference;
import java.nio.channels.ClosedChannelException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.CheckedRead;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.FileVersion;
import ringpull.core.blob.Ladder;
import ringpull.core.blob.LadderVerification;
import ringpull.core.hash.HashThreads;
import ringpull.core.limits.Caches;
import ringpull.core.limits.ClientShare;
import ringpull.core.limits.Tasks;
import ringpull.core.metrics.Meters;
import ringpull.store.BlobStore;

/**
 * Verifies chunks of complete blobs against their ladders before they are sent. The result is cached, one bit per chunk, until
 * it expires or the file is modified, so repeated reads go straight from the file to the socket. A blob without a ladder is not
 * checked here; the scrubber computes its ladder. One reader's chunks are verified on several threads, and readers of the
 * same chunks wait for one verification. Thread-safe.
 *
 * <p>Only data for clients on this host is checked. Other members verify what they read, so the data port sends files
 * unchecked.
 */
public final class ReadGuard implements AutoCloseable {
    /** The number of chunks that are verified before the first byte of a read is sent. */
    static final int WINDOW_CHUNKS = LadderVerification.LANES;

    /** A thread gets at least this many chunks, which fill the lanes of every SHA-256 implementation. */
    private static final int PART_CHUNKS = 8;

    /** The threads that verify for one reader. They are faster than one connection, and run at most 64 MiB ahead of it. */
    private static final int PARTS_MAX = 8;

    private static final int SMALL_BYTES = 256 << 10;
    private static final int BLOBS_MAX = 4096;

    private final BlobStore store;
    private final Damage damage;
    private final Meters meters;
    private final HashThreads hashing = new HashThreads("check");

    private final Map<Digest, Seen> blobs;

    /** The verified chunks of one version of a blob's file. */
    private static final class Seen {
        private final FileVersion version;

        private final BitSet matched = new BitSet();
        private final BitSet claimed = new BitSet();
        private volatile SoftReference<LadderVerification> verification = new SoftReference<>(null);

        Seen(FileVersion version) {
            this.version = version;
        }

        synchronized int verifiedEnd(int chunk) {
            return matched.nextClearBit(chunk);
        }

        /** The number of consecutive verified chunks that end just before this one. */
        synchronized int verifiedBefore(int chunk) {
            return chunk - 1 - matched.previousClearBit(chunk - 1);
        }

        /** Claims chunks for verification, up to the first one that is verified or claimed. Returns their end. */
        synchronized int claim(int first, int limit) {
            int end = first;
            while (end < limit && !matched.get(end) && !claimed.get(end)) {
                end++;
            }
            claimed.set(first, end);
            return end;
        }

        synchronized void release(int first, int end, BitSet intact) {
            matched.or(intact);
            claimed.clear(first, end);
            notifyAll();
        }

        synchronized void awaitRelease(int chunk) throws InterruptedException {
            while (claimed.get(chunk)) {
                wait();
            }
        }
    }

    public ReadGuard(BlobStore store, Damage damage, Meters meters, LongSupplier nanoTime) {
        this.store = store;
        this.damage = damage;
        this.meters = meters;
        this.blobs = Caches.map(BLOBS_MAX, FileVersion.TRUSTED, nanoTime);
    }

    /**
     * Begins a read of an open file. A file that was just downloaded and has not changed is not hashed again.
     *
     * @param downloaded the verified version, if the read began during the download. Changes are reported relative to it
     */
    public CheckedRead open(BlobFile file, Optional<FileVersion> downloaded) throws IOException {
        FileVersion now = version(file);
        Seen seen = seen(file.digest(), now);
        Optional<LadderVerification> verification;
        try {
            verification = verification(file.digest(), seen);
        } catch (IOException e) {
            throw setAside(file, e);
        }
        Optional<FileVersion> whole = downloaded.filter(version -> version.key().equals(now.key()));
        if (whole.isPresent() || store.isJustVerified(file.digest(), now)) {
            seen = new Seen(whole.orElse(now));
            seen.matched.set(0, Chunk.count(file.sizeBytes()));
        }
        return new Read(file, verification, seen);
    }

    /** Holds the ladder, because the store drops it when the blob is evicted or found damaged. */
    private final class Read implements CheckedRead {
        private final BlobFile file;
        private final Optional<LadderVerification> verification;
        private volatile Seen seen;

        Read(BlobFile file, Optional<LadderVerification> verification, Seen seen) {
            this.file = file;
            this.verification = verification;
            this.seen = seen;
        }

        @Override
        public long verifiedEnd(ByteRange wanted) throws IOException, InterruptedException {
            try {
                return verification.isPresent() ? intactEnd(file, verification.get(), seen, wanted) : wanted.end();
            } catch (BlobFile.Unreadable e) {
                setAside(e);
                throw e;
            }
        }

        @Override
        public void setAside(BlobFile.Unreadable failure) {
            store.setAside(file.digest(), failure);
        }

        @Override
        public Change refresh() throws IOException {
            FileVersion before = seen.version;
            FileVersion now = version(file);
            if (now.equals(before)) {
                return Change.NONE;
            }
            seen = seen(file.digest(), now);
            if (now.modified().equals(before.modified())) {
                return Change.STATUS;
            }
            if (verification.isEmpty()) {
                throw new IOException("the file of " + file.digest() + " was modified: run ringpull verify --all");
            }
            return Change.CONTENT;
        }

        @Override
        public void repair() throws IOException, InterruptedException {
            try {
                ReadGuard.this.repair(file.digest(), verification.orElseThrow());
            } catch (IOException e) {
                throw ReadGuard.this.setAside(file, e); // a failing disk keeps the damaged file
            }
        }
    }

    private long intactEnd(BlobFile file, LadderVerification verification, Seen seen, ByteRange wanted)
            throws IOException, InterruptedException {
        int first = (int) (wanted.offset() / Chunk.SIZE_BYTES);
        int last = Math.min(Math.max(1, Chunk.count(file.sizeBytes())), Math.max(first + 1, Chunk.count(wanted.end())));
        while (first < last && seen.verifiedEnd(first) == first) {
            // A run is no longer than what was verified before it, so a reader that stops early wastes little.
            int runChunks = Math.clamp(seen.verifiedBefore(first), WINDOW_CHUNKS, PARTS_MAX * PART_CHUNKS);
            if (verify(file, verification, seen, first, Math.min(last, first + runChunks))) {
                break;
            }
            seen.awaitRelease(first);
        }
        return end(seen.verifiedEnd(first), wanted);
    }

    /**
     * Verifies a run of chunks that ends at {@code limit} or earlier, on as many threads as the client has free slots.
     * Returns false if another reader has claimed or verified the first chunk.
     */
    private boolean verify(BlobFile file, LadderVerification verification, Seen seen, int first, int limit)
            throws IOException, InterruptedException {
        // Manifests and configs are verified at once, ahead of clients that wait for their turn with large files.
        ClientShare client = file.sizeBytes() <= SMALL_BYTES ? ClientShare.ALL : ClientShare.current();
        List<Future<BitSet>> parts = new ArrayList<>();
        Optional<ClientShare.Slot> turn = Optional.of(client.acquire(ClientShare.Work.VERIFICATION));
        int from = first;
        while (turn.isPresent()) {
            int end = seen.claim(from, Math.min(limit, from + PART_CHUNKS));
            if (end == from) {
                turn.get().close();
                break;
            }
            parts.add(start(file, verification, seen, from, end, turn.get()));
            from = end;
            turn = from < limit ? client.tryAcquire(ClientShare.Work.VERIFICATION) : Optional.empty();
        }
        var _ = Tasks.results(parts, Tasks::asIOException);
        return !parts.isEmpty();
    }

    /** Starts to verify claimed chunks. The claim and the slot last until the work ends, even if the client disconnects. */
    private Future<BitSet> start(
            BlobFile file, LadderVerification verification, Seen seen, int first, int end, ClientShare.Slot turn)
            throws InterruptedException {
        FutureTask<BitSet> part = new FutureTask<>(() -> {
            BitSet intact = new BitSet();
            try (turn) {
                BitSet failed = failing(verification, file, first, end);
                intact.set(first, end);
                intact.andNot(failed);
                return intact;
            } finally {
                seen.release(first, end, intact);
            }
        });
        try {
            hashing.execute(part);
        } catch (RejectedExecutionException e) {
            turn.close();
            seen.release(first, end, new BitSet());
            throw new InterruptedException("the daemon is stopping");
        }
        return part;
    }

    private static long end(int chunk, ByteRange wanted) {
        return Math.clamp((long) chunk * Chunk.SIZE_BYTES, wanted.offset(), wanted.end());
    }

    private Seen seen(Digest digest, FileVersion version) {
        synchronized (blobs) {
            Seen known = blobs.get(digest);
            return known != null && known.version.equals(version) ? known : reset(digest, version);
        }
    }

    /** Discards a blob's results. Its ladder stays, for readers that have opened the file just before it left the store. */
    private Seen reset(Digest digest, FileVersion version) {
        Seen fresh = new Seen(version);
        synchronized (blobs) {
            Seen known = blobs.put(digest, fresh);
            if (known != null) {
                fresh.verification = known.verification;
            }
        }
        return fresh;
    }

    private Optional<LadderVerification> verification(Digest digest, Seen seen) throws IOException {
        @Nullable LadderVerification known = seen.verification.get();
        if (known != null) {
            return Optional.of(known);
        }
        Optional<Ladder> ladder = store.ladder(digest);
        Optional<LadderVerification> verification = ladder.map(rungs -> new LadderVerification(digest, rungs));
        verification.ifPresent(made -> seen.verification = new SoftReference<>(made));
        return verification;
    }

    /**
     * Returns the chunks that do not match the ladder, or lie beyond the end of the file.
     *
     * @throws BlobFile.Unreadable if the disk fails, which may pass and must cost no chunk
     */
    static BitSet failing(LadderVerification verification, BlobFile file, int first, int end) throws IOException {
        BitSet wanted = new BitSet();
        wanted.set(first, end);
        try {
            return verification.check(file, wanted);
        } catch (EOFException e) {
            if (end - first == 1) {
                return wanted;
            }
            BitSet failed = new BitSet();
            for (int chunk = first; chunk < end; chunk++) {
                failed.or(failing(verification, file, chunk, chunk + 1));
            }
            return failed;
        } catch (IOException e) {
            throw unreadable(
                    new ByteRange((long) first * Chunk.SIZE_BYTES, (long) (end - first) * Chunk.SIZE_BYTES), e);
        }
    }

    /** Marks a failed call as the disk's fault, unless it was cancelled. */
    static IOException unreadable(ByteRange bytes, IOException failure) {
        return failure instanceof ClosedChannelException || failure instanceof BlobFile.Unreadable
                ? failure
                : new BlobFile.Unreadable(bytes, failure);
    }

    /** Sets the blob aside unless the call was cancelled, and returns what to throw. */
    private IOException setAside(BlobFile file, IOException failure) {
        IOException thrown = unreadable(new ByteRange(0, 0), failure);
        if (thrown instanceof BlobFile.Unreadable unreadable) {
            store.setAside(file.digest(), unreadable);
        }
        return thrown;
    }

    private FileVersion version(BlobFile file) throws IOException {
        try {
            return FileVersion.of(file);
        } catch (IOException e) {
            throw setAside(file, e);
        }
    }

    /** Finds all damaged chunks, so that the rest are known to be intact, and has them downloaded again. */
    private void repair(Digest digest, LadderVerification verification) throws IOException, InterruptedException {
        BitSet damaged = new BitSet();
        try (BlobFile file = store.inspect(digest).orElse(null)) {
            if (file == null) {
                return; // another reader was first
            }
            List<Callable<BitSet>> windows = new ArrayList<>();
            for (int from = 0; from < verification.links(); from += WINDOW_CHUNKS) {
                int first = from;
                int end = Math.min(verification.links(), from + WINDOW_CHUNKS);
                windows.add(() -> failing(verification, file, first, end));
            }
            hashing.callAll(windows).forEach(damaged::or);
            meters.verified(file.sizeBytes(), damaged.cardinality());
            var _ = reset(digest, FileVersion.of(file));
        }
        if (!damaged.isEmpty()) {
            damage.found(digest, damaged);
        }
    }

    @Override
    public void close() {
        hashing.close();
    }
}
