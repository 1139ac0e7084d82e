package ringpull.jobs.unpack;

import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import ringpull.catalog.image.Image;
import ringpull.catalog.image.ManifestReader;
import ringpull.catalog.image.PullFailed;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.Platform;
import ringpull.fetch.BlobSupplier;
import ringpull.fetch.Delivery;
import ringpull.host.unpack.ChainIds;
import ringpull.store.BlobSummary;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.Pins;

/**
 * An image for this node's platform, read from the store. A manifest can name another tenant's blob, so a private copy is
 * read only if the registry has granted that digest for the image's download.
 */
record StoredImage(ImageLayers layers, List<Digest> diffIds) {
    /** Returns empty if there is nothing to unpack, as in an artifact. */
    static Optional<StoredImage> read(Unpacking.Services services, ImageName name, Set<Digest> granted)
            throws PullFailed, InterruptedException {
        if (!(name.source() instanceof Repository repository)) {
            return Optional.empty();
        }
        BlobSupplier stored = request -> open(
                services.store(),
                granted.contains(request.digest())
                        ? nameOf(services.store(), repository, request.digest())
                        : request.digest());
        Image image = services.pulls().describe(name, Optional.of(Platform.host()), stored);
        if (!image.isRunnable()) {
            return Optional.empty();
        }
        ManifestReader reader = new ManifestReader(stored, services.timeouts());
        Digest manifest = image.parts().stream()
                .filter(part -> part.role() == ContentPart.Role.MANIFEST)
                .findFirst()
                .orElseThrow()
                .digest();
        ImageLayers layers = Unpacking.parse(manifest, reader.bytes(manifest, repository))
                .flatMap(parsed -> ImageLayers.of(repository, image.root(), manifest, parsed))
                .orElseThrow(
                        () -> new PullFailed(Reason.MALFORMED, "it has too many layers, or its config is too large"));
        ContentPart config = layers.config();
        List<Digest> diffIds = layers.diffIds(reader.document(config.digest(), repository, (int) config.sizeBytes()))
                .orElseThrow(() -> new PullFailed(
                        Reason.NO_PLATFORM, "its config does not describe an image for " + Platform.host()));
        return Optional.of(new StoredImage(layers.withGranted(granted), diffIds));
    }

    /** Reads one version of a recorded name. */
    static Optional<StoredImage> read(Unpacking.Services services, String name, Pins.Unpack wish)
            throws PullFailed, InterruptedException {
        return read(services, new ImageName(ImageName.parse(name).source(), wish.version()), wish.granted());
    }

    /** The snapshot of the last layer. */
    Digest top() {
        return ChainIds.of(diffIds).getLast();
    }

    /** Returns the internal name if the store has only a private copy of the blob, and otherwise the digest. */
    static Digest nameOf(FileBlobStore store, Repository repository, Digest digest) {
        return store.names()
                .stored(new NamedContent.Part(digest, 0, "", repository))
                .map(BlobSummary::digest)
                .orElse(digest);
    }

    private static Delivery open(FileBlobStore store, Digest name) {
        try {
            return store.open(name)
                    .<Delivery>map(file -> new Delivery.Complete(file, ""))
                    .orElse(new Delivery.Nowhere(
                            Reason.NO_PLATFORM, "the image was not pulled for " + Platform.host()));
        } catch (IOException e) {
            return new Delivery.Nowhere(Reason.STORE_FAILED, e.toString());
        }
    }
}
