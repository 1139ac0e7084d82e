package ringpull.cluster.home;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Optional;
import ringpull.cluster.home.HomeAnswers.Inline;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.Source;
import ringpull.core.blob.Verification;
import ringpull.core.limits.Caches;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.SingleFlight;
import ringpull.core.limits.Tasks;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.BlobTrace;
import ringpull.core.trace.Journal;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.store.BlobStore;
import ringpull.store.StoredBlob;

/**
 * Serves the manifests and small blobs for which this node is the home. A blob is read from the store, or from the origin once for all
 * concurrent requests and then cached in memory for later ones. Only verified bytes are returned. Thread-safe.
 */
public final class SmallBlobs {
    /** Size limit of the in-memory cache. The least recently used blobs are evicted first. */
    private static final int KEPT_BYTES = 8 << 20;

    private static final FoldedLog log = FoldedLog.of(SmallBlobs.class);

    private final BlobStore store;
    private final Origin origin;
    private final Journal journal;
    private final Meters meters;
    private final SingleFlight<Place, Optional<Inline>, RuntimeException> reading =
            new SingleFlight<>(RuntimeException.class);
    private final Map<Place, Inline> kept = Caches.mapOfBytes(KEPT_BYTES, blob -> blob.bytes().length);

    /** A copy in memory serves only the repository that it came from, because that may be withdrawn while others stay open. */
    private record Place(Source source, Digest digest) {}

    public SmallBlobs(BlobStore store, Origin origin, Journal journal, Meters meters) {
        this.store = store;
        this.origin = origin;
        this.journal = journal;
        this.meters = meters;
    }

    /** Returns the blob; empty if it is too large for one message, is private, or is not available from the origin. */
    public Optional<Inline> read(Digest digest, Source source) throws InterruptedException {
        return read(digest, ContentKind.BLOB, source);
    }

    /** The same for either kind. A manifest may be larger than other blobs. */
    public Optional<Inline> read(Digest digest, ContentKind kind, Source source) throws InterruptedException {
        if (digest.isPrivate()) {
            return Optional.empty();
        }
        Place place = new Place(source, digest);
        return reading.run(place, () -> {
            // The store comes first, so that a peer's read counts as a use of the stored blob.
            Optional<Inline> read = stored(digest, kind).or(() -> Optional.ofNullable(kept.get(place)));
            if (read.isEmpty()) {
                read = fromOrigin(digest, kind, source);
                read.ifPresent(blob -> kept.put(place, blob));
            }
            return read;
        });
    }

    private static int bytesMax(ContentKind kind) {
        return kind == ContentKind.MANIFEST ? HomeAnswers.INLINE_BYTES : HomeAnswers.SMALL_BYTES;
    }

    private Optional<Inline> stored(Digest digest, ContentKind kind) throws InterruptedException {
        try (BlobFile file = store.open(digest).orElse(null)) {
            if (file == null || file.sizeBytes() > bytesMax(kind)) {
                return Optional.empty();
            }
            byte[] bytes = file.read();
            String type = store.find(digest).map(StoredBlob::mediaType).orElse("");
            return verified(digest, bytes) ? Optional.of(new Inline(bytes, type)) : Optional.empty();
        } catch (IOException e) {
            Tasks.throwIfInterrupted(e);
            log.warn("{} is in the store and cannot be read: {}", digest, e.toString());
            return Optional.empty();
        }
    }

    private Optional<Inline> fromOrigin(Digest digest, ContentKind kind, Source source) throws InterruptedException {
        try (OriginStream stream = origin.open(source, kind, digest, 0)) {
            if (stream.sizeBytes() > bytesMax(kind)) {
                return Optional.empty();
            }
            ByteBuffer bytes = stream.fill(ByteBuffer.allocate((int) stream.sizeBytes()));
            new BlobTrace(digest, journal, meters).received(Meters.Source.ORIGIN, stream.endpoint(), bytes.position());
            if (!verified(digest, bytes.array())) {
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

    private static boolean verified(Digest digest, byte[] bytes) {
        try {
            Verification.of(digest, ByteBuffer.wrap(bytes));
            return true;
        } catch (DigestMismatch e) {
            return false;
        }
    }
}
