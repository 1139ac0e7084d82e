package ringpull.catalog.image;

import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.home.HomeAnswers.Inline;
import ringpull.cluster.home.HomeAnswers.Piece;
import ringpull.cluster.home.HomeContent;
import ringpull.cluster.home.SmallBlobs;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.Timeouts;
import ringpull.core.metrics.Meters;
import ringpull.fetch.service.Fetcher;
import ringpull.store.BlobStore;
import ringpull.store.StoredBlob;

/** Answers other members as the home of manifests, small blobs, and ranges of larger blobs. */
public final class LocalHomeAnswers implements HomeContent {
    private static final Logger log = LoggerFactory.getLogger(LocalHomeAnswers.class);

    private final ManifestReader manifests;
    private final Fetcher blobs;
    private final SmallBlobs smallBlobs;
    private final BlobStore store;
    private final Meters meters;
    private final RateLimiter upload;

    /** @param upload limits the rate of responses to other members */
    public LocalHomeAnswers(
            Fetcher blobs,
            SmallBlobs smallBlobs,
            BlobStore store,
            Meters meters,
            RateLimiter upload,
            Timeouts timeouts) {
        this.manifests = new ManifestReader(blobs, new FetchWait(timeouts).outlasting(_ -> false)); // the caller waits
        this.blobs = blobs;
        this.smallBlobs = smallBlobs;
        this.store = store;
        this.meters = meters;
        this.upload = upload;
    }

    @Override
    public Optional<Inline> manifest(Digest digest, Source source) throws InterruptedException {
        try {
            byte[] bytes = manifests.bytes(digest, source);
            if (bytes.length > HomeAnswers.INLINE_BYTES) {
                return Optional.empty();
            }
            return throttled(new Inline(
                    bytes, store.find(digest).map(StoredBlob::mediaType).orElse("")));
        } catch (PullFailed e) {
            log.debug("cannot serve the manifest {} to other nodes: {}", digest, e.toString());
            return Optional.empty();
        }
    }

    @Override
    public Optional<Inline> small(Digest digest, ContentKind kind, Source source) throws InterruptedException {
        Optional<Inline> blob = smallBlobs.read(digest, kind, source);
        return blob.isPresent() ? throttled(blob.get()) : blob;
    }

    @Override
    public Optional<Piece> piece(Digest digest, Source source, ByteRange piece) throws InterruptedException {
        Optional<Piece> found = blobs.piece(digest, source, piece);
        if (found.isPresent()) {
            throttle(found.get().bytes());
        }
        return found;
    }

    private Optional<Inline> throttled(Inline answer) throws InterruptedException {
        throttle(answer.bytes());
        return Optional.of(answer);
    }

    private void throttle(byte[] answer) throws InterruptedException {
        upload.take(answer.length, () -> {});
        meters.served("inline", answer.length);
    }
}
