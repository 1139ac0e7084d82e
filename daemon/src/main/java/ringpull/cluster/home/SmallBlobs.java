package ringpull.cluster.home;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.home.HomeAnswers.Inline;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.Proof;
import ringpull.core.blob.Repository;
import ringpull.core.limits.FoldedLog;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.Journal;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.store.BlobStore;
import ringpull.store.StoredBlob;

/**
 * Serves small blobs for which this node is the home. A blob is read from the store, or from the origin once for all
 * concurrent requests and then cached in memory for later ones. Only verified bytes are returned. Thread-safe.
 */
public final class SmallBlobs {
    /** Size limit of the in-memory cache. The oldest blobs are evicted first. */
    private static final int KEPT_BYTES = 8 << 20;

    private static final FoldedLog log = FoldedLog.of(SmallBlobs.class);

    private final BlobStore store;
    private final Origin origin;
    private final Journal journal;
    private final Meters meters;
    private final Map<Digest, CompletableFuture<Optional<Inline>>> reading = new ConcurrentHashMap<>();
    private final Map<Digest, Inline> kept = new LinkedHashMap<>();
    private int keptBytes;

    public SmallBlobs(BlobStore store, Origin origin, Journal journal, Meters meters) {
        this.store = store;
        this.origin = origin;
        this.journal = journal;
        this.meters = meters;
    }

    /** Returns the blob; empty if it is too large for one message, is private, or is not available from the origin. */
    public Optional<Inline> read(Digest digest, Repository repository) throws InterruptedException {
        if (digest.isPrivate()) {
            return Optional.empty();
        }
        CompletableFuture<Optional<Inline>> mine = new CompletableFuture<>();
        CompletableFuture<Optional<Inline>> running = reading.putIfAbsent(digest, mine);
        if (running != null) {
            return outcome(running);
        }
        try {
            Optional<Inline> read = known(digest); // an earlier reader caches it before leaving the reading map
            if (read.isEmpty()) {
                read = fromOrigin(digest, repository);
                read.ifPresent(blob -> keep(digest, blob));
            }
            mine.complete(read);
            return read;
        } finally {
            mine.complete(Optional.empty()); // unblocks waiters after an exception
            reading.remove(digest, mine);
        }
    }

    private static Optional<Inline> outcome(CompletableFuture<Optional<Inline>> running) throws InterruptedException {
        try {
            return running.get();
        } catch (ExecutionException e) {
            throw new IllegalStateException("the future never fails", e);
        }
    }

    private Optional<Inline> known(Digest digest) {
        synchronized (kept) {
            @Nullable Inline blob = kept.get(digest);
            if (blob != null) {
                return Optional.of(blob);
            }
        }
        try (BlobFile file = store.open(digest).orElse(null)) {
            if (file == null || file.sizeBytes() > HomeAnswers.SMALL_BYTES) {
                return Optional.empty();
            }
            byte[] bytes = file.read();
            String type = store.find(digest).map(StoredBlob::mediaType).orElse("");
            return proven(digest, bytes) ? Optional.of(new Inline(bytes, type)) : Optional.empty();
        } catch (IOException e) {
            log.warn("{} is in the store and cannot be read: {}", digest, e.toString());
            return Optional.empty();
        }
    }

    private Optional<Inline> fromOrigin(Digest digest, Repository repository) throws InterruptedException {
        try (OriginStream stream = origin.open(repository, ContentKind.BLOB, digest, 0)) {
            if (stream.sizeBytes() > HomeAnswers.SMALL_BYTES) {
                return Optional.empty();
            }
            ByteBuffer bytes = ByteBuffer.allocate((int) stream.sizeBytes());
            while (bytes.hasRemaining() && stream.read(bytes) >= 0) {
                // read until the buffer is full or the stream ends
            }
            meters.received(Meters.Source.ORIGIN, bytes.position());
            if (!proven(digest, bytes.array())) {
                journal.note(digest, "fallback", stream.endpoint(), 0, "it sent wrong or incomplete data");
                return Optional.empty();
            }
            journal.note(
                    digest,
                    "origin",
                    stream.endpoint(),
                    bytes.capacity(),
                    "downloaded by this node as the blob's home");
            return Optional.of(new Inline(bytes.array(), stream.mediaType()));
        } catch (OriginException | IOException e) {
            journal.note(digest, "fallback", "origin", 0, String.valueOf(e.getMessage()));
            return Optional.empty();
        }
    }

    private static boolean proven(Digest digest, byte[] bytes) {
        try {
            Proof.of(digest, ByteBuffer.wrap(bytes));
            return true;
        } catch (DigestMismatch e) {
            return false;
        }
    }

    private void keep(Digest digest, Inline blob) {
        synchronized (kept) {
            if (kept.putIfAbsent(digest, blob) == null) {
                keptBytes += blob.bytes().length;
            }
            var oldest = kept.entrySet().iterator();
            while (keptBytes > KEPT_BYTES) {
                keptBytes -= oldest.next().getValue().bytes().length;
                oldest.remove();
            }
        }
    }
}
