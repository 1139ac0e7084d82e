package ringpull.catalog.resolve;

import java.util.Comparator;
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
    private final Catalog.Services services;
    private final ImageResolver images;

    BlobResolver(Catalog.Services services, ImageResolver images) {
        this.services = services;
        this.images = images;
    }

    Resolved resolve(Reference.Blob reference, Caller caller) throws PullFailed, InterruptedException {
        Digest digest = Catalog.wholeDigest(reference);
        Optional<StoredBlob> stored = services.store().find(digest);
        long sizeBytes = stored.map(StoredBlob::sizeBytes)
                .or(() -> services.store().partials().stream()
                        .filter(partial -> partial.digest().equals(digest))
                        .map(BlobStore.PartialInfo::sizeBytes)
                        .findFirst())
                .or(() -> services.ring().find(digest, false).stream()
                        .min(Comparator.comparing(holder -> holder.member().name()))
                        .map(Holders.Holder::sizeBytes))
                .orElseThrow(() -> new PullFailed(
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
}
