package ringpull.api.mirror.registry;

import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Predicate;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.manifest.ContentPart;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Blobs;
import ringpull.jobs.unpack.HeldPulls;

/**
 * Starts the small layers of a public image when containerd asks for its config. containerd requests three layers at a time, and each
 * would wait for its own round trips to a distant registry. Other clients, such as scanners, often want only the config.
 */
public final class EarlyLayers {
    public static final EarlyLayers NONE = new EarlyLayers((_, _) -> List.of(), _ -> false);

    private final BiFunction<Repository, Digest, List<ContentPart>> smallLayers;
    private final Predicate<Digest> isUnpacked;

    /**
     * @param smallLayers finds the layers by the digest of the config
     * @param isUnpacked whether containerd is known to have a layer's snapshot, so that it will not request the layer
     */
    public EarlyLayers(BiFunction<Repository, Digest, List<ContentPart>> smallLayers, Predicate<Digest> isUnpacked) {
        this.smallLayers = smallLayers;
        this.isUnpacked = isUnpacked;
    }

    /**
     * Does nothing unless this is containerd's request for a config.
     *
     * @param blobs what this client may read without a grant
     */
    void start(BlobRequest requested, String userAgent, Blobs blobs) throws InterruptedException {
        if (!HeldPulls.isContainerd(userAgent) || !(requested.source().orElse(null) instanceof Repository repository)) {
            return;
        }
        List<Digest> layers = smallLayers.apply(repository, requested.digest()).stream()
                .map(ContentPart::digest)
                .filter(isUnpacked.negate())
                .toList();
        if (!layers.isEmpty()) {
            blobs.startEarly(requested); // first, so that it gets the connection that is already open
        }
        for (Digest layer : layers) {
            blobs.startEarly(new BlobRequest(layer, ContentKind.BLOB, requested.source()));
        }
    }
}
