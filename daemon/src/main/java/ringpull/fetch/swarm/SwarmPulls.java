package ringpull.fetch.swarm;

import java.io.IOException;
import java.net.SocketAddress;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import ringpull.cluster.swarm.SwarmEffect;
import ringpull.cluster.swarm.Uploads;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.store.BlobStore;
import ringpull.transport.ChunkSource;

/**
 * The running swarm downloads of this node. Dispatches the swarm's effects to them, and serves their chunks to other
 * members while the blobs are still incomplete. Thread-safe.
 */
public final class SwarmPulls implements ChunkSource {
    private final BlobStore store;
    private final Map<Digest, SwarmPull> running = new ConcurrentHashMap<>();
    private final AtomicLong ids = new AtomicLong();
    private final Uploads uploads = new Uploads();
    private final LongAdder memberBytes = new LongAdder();

    /** @param store the source for blobs that are complete */
    public SwarmPulls(BlobStore store) {
        this.store = store;
    }

    /** Counts the bytes that all downloads have received from members. */
    LongAdder memberBytes() {
        return memberBytes;
    }

    long nextId() {
        return ids.incrementAndGet();
    }

    void begin(Digest digest, SwarmPull pull) {
        running.put(digest, pull);
    }

    /** Unregisters a download after a delay, until which its chunks are served within the limits of {@link Uploads}. */
    void end(Digest digest, SwarmPull pull, long delayNanos) {
        Executor when =
                delayNanos == 0 ? Runnable::run : CompletableFuture.delayedExecutor(delayNanos, TimeUnit.NANOSECONDS);
        when.execute(() -> running.remove(digest, pull));
    }

    /** Passes an I/O effect to the download of its blob. Does not block. */
    public void perform(SwarmEffect.Work effect) {
        SwarmPull pull = running.get(effect.digest());
        try {
            if (pull != null) {
                pull.perform(effect);
            }
        } catch (RejectedExecutionException e) {
            // The daemon is stopping, and has interrupted the download.
        }
    }

    @Override
    public Optional<BlobFile> open(Digest digest) throws IOException {
        return store.open(digest);
    }

    @Override
    public boolean isNonBlocking(Digest digest, ByteRange range) {
        SwarmPull pull = running.get(digest);
        return pull != null && pull.chunks().vouchesFor(range);
    }

    @Override
    public CompletableFuture<Optional<Serving>> serve(Digest digest, ByteRange range, SocketAddress reader) {
        SwarmPull pull = running.get(digest);
        if (pull == null || !pull.chunks().vouchesFor(range)) {
            return ChunkSource.super.serve(digest, range, reader);
        }
        CompletableFuture<Optional<Serving>> serving = new CompletableFuture<>();
        int uploadsMax = pull.uploadsMax();
        if (uploadsMax == 0) {
            begin(pull, () -> {}, serving);
            return serving;
        }
        Object who = ChunkSource.reader(reader);
        synchronized (uploads) {
            if (!uploads.ask(who, digest, uploadsMax, () -> begin(pull, turnEnd(who, digest), serving))) {
                return CompletableFuture.failedFuture(
                        new Busy("too many peers are reading blobs that this node is still downloading"));
            }
        }
        takeTurns();
        return serving;
    }

    /** Returns the action that ends a reader's turn. Only its first call counts. */
    private Runnable turnEnd(Object reader, Digest digest) {
        AtomicBoolean ended = new AtomicBoolean();
        return () -> {
            if (ended.compareAndSet(false, true)) {
                synchronized (uploads) {
                    uploads.end(reader, digest);
                }
                takeTurns();
            }
        };
    }

    private void takeTurns() {
        List<Runnable> turns;
        synchronized (uploads) {
            turns = uploads.next();
        }
        turns.forEach(Runnable::run);
    }

    /**
     * Starts serving a request. Prefers the partial file, which is already open, so that no disk access is needed to
     * open it.
     */
    private void begin(SwarmPull pull, Runnable over, CompletableFuture<Optional<Serving>> serving) {
        try {
            Optional<BlobFile> file = pull.chunks().file();
            Optional<BlobFile> found = file.isPresent() ? file : store.open(pull.digest());
            if (found.isEmpty()) {
                over.run();
            }
            serving.complete(found.map(open -> new Serving(open, over)));
        } catch (IOException | RuntimeException e) {
            over.run();
            serving.completeExceptionally(e);
        }
    }
}
