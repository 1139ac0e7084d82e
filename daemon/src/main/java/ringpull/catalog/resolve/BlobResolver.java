package ringpull.catalog.resolve;

import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import ringpull.catalog.image.PullFailed;
import ringpull.cluster.ring.Holders;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ContentPart;
import ringpull.store.BlobStore;
import ringpull.store.StoredBlob;

/** Resolves a digest that members have, to a single blob or to the files that a manifest lists. */
final class BlobResolver {
    private static final long POLL_MILLIS = 50;

    private final Catalog.Services services;
    private final ImageResolver images;

    BlobResolver(Catalog.Services services, ImageResolver images) {
        this.services = services;
        this.images = images;
    }

    Resolved resolve(Reference.Blob reference, Caller caller) throws PullFailed, InterruptedException {
        Digest digest = Catalog.wholeDigest(reference);
        Optional<StoredBlob> stored = services.store().find(digest);
        Optional<Long> known = stored.map(StoredBlob::sizeBytes).or(() -> partialSize(digest));
        if (known.isEmpty()) {
            known = awaitHolders(digest).stream()
                    .min(Comparator.comparing(holder -> holder.member().name()))
                    .map(Holders.Holder::sizeBytes);
        }
        long sizeBytes = known.orElseThrow(() -> new PullFailed(
                Reason.NOT_HELD,
                "no member of the ring has " + digest
                        + ": add it with ringpull add, or pull it from a registry as"
                        + " registry/repository@sha256:..."));
        if (services.signatures().isPresent() && stored.isPresent()) {
            services.signatures().get().admitDigest(stored.get());
        }
        return services.pulls().isManifest(digest, sizeBytes, caller.progress())
                ? images.resolve(new ImageName(Source.RING_ONLY, digest.toString()), caller)
                : new Resolved.Blob(ContentPart.file(digest, sizeBytes));
    }

    private Optional<Long> partialSize(Digest digest) {
        return services.store().partials().stream()
                .filter(partial -> partial.digest().equals(digest))
                .map(BlobStore.PartialInfo::sizeBytes)
                .findFirst();
    }

    /** Waits briefly if there is none, because {@code ringpull add} returns before other members have its announcement. */
    private List<Holders.Holder> awaitHolders(Digest digest) throws InterruptedException {
        long endNanos = System.nanoTime() + services.newHolderWait().get().toNanos();
        List<Holders.Holder> holders = services.ring().find(digest, false);
        while (holders.isEmpty() && endNanos - System.nanoTime() > 0) {
            Thread.sleep(POLL_MILLIS);
            holders = services.ring().holders(digest);
        }
        return holders;
    }
}
