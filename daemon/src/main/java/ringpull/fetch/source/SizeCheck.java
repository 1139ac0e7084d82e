package ringpull.fetch.source;

import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Hedge;
import ringpull.core.limits.Timeouts;
import ringpull.core.trace.BlobTrace;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.origin.SizeDiffers;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.store.BlobStore;

/**
 * Checks the size that members announce for a blob before space is reserved for it. A false size would waste members'
 * bandwidth, or evict other blobs for space that is not needed. The origin is asked if the manifest lists a different
 * size, or if no manifest lists one and the blob would exceed the store's quota. A silent origin does not delay
 * the download.
 */
public final class SizeCheck {
    private final BlobRequest request;
    private final Timeouts timeouts;
    private final ManifestSizes named;
    private final NamedOrigins origins;
    private final Origin origin;
    private final BlobStore store;
    private final BlobTrace trace;

    public SizeCheck(
            BlobRequest request,
            ManifestSizes named,
            NamedOrigins origins,
            Origin origin,
            BlobStore store,
            BlobTrace trace,
            Timeouts timeouts) {
        this.timeouts = timeouts;
        this.request = request;
        this.named = named;
        this.origins = origins;
        this.origin = origin;
        this.store = store;
        this.trace = trace;
    }

    /** @throws SizeDiffers if the origin reports a different size */
    public void check(long sizeBytes) throws SizeDiffers, InterruptedException {
        if (request.kind() == ContentKind.MANIFEST || !isQuestionable(sizeBytes)) {
            return;
        }
        List<Hedge.Attempt<OptionalLong, RuntimeException>> attempts =
                List.of(() -> Optional.of(askOrigin()), () -> Optional.of(OptionalLong.empty()));
        OptionalLong reported = Hedge.first(attempts, timeouts.fixed()).orElseThrow();
        if (reported.isPresent() && reported.getAsLong() != sizeBytes) {
            throw new SizeDiffers(sizeBytes, reported.getAsLong());
        }
    }

    private boolean isQuestionable(long sizeBytes) {
        OptionalLong inManifest = named.of(request.digest());
        if (inManifest.isPresent()) {
            return inManifest.getAsLong() != sizeBytes;
        }
        BlobStore.Usage usage = store.usage();
        return usage.usedBytes() + usage.reservedBytes() + sizeBytes > usage.quotaBytes();
    }

    /** Returns the size that the origin reports; empty if no origin is named, or if the request fails. */
    private OptionalLong askOrigin() throws InterruptedException {
        BlobRequest from = origins.get(0).orElse(request);
        if (from.source().isEmpty()) {
            return OptionalLong.empty();
        }
        Digest digest = request.digest();
        try (OriginStream stream = origin.openRun(from.source().get(), digest, new ByteRange(0, 1))) {
            return OptionalLong.of(stream.sizeBytes());
        } catch (OriginException e) {
            trace.fallback(
                    "origin", "peers disagree about the size, and the origin does not report it: " + e.getMessage());
            return OptionalLong.empty();
        }
    }
}
