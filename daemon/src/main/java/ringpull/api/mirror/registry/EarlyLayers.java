package ringpull.api.mirror.registry;

import java.io.IOException;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Predicate;
import java.util.stream.Stream;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.manifest.ContentPart;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Blobs;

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
    void start(BlobRequest requested, String userAgent, Blobs blobs) throws IOException, InterruptedException {
        if (!ContainerdRequests.isContainerd(userAgent)
                || !(requested.source().orElse(null) instanceof Repository repository)) {
            return;
        }
        List<BlobRequest> missing = smallLayers.apply(repository, requested.digest()).stream()
                .map(ContentPart::digest)
                .filter(layer -> !blobs.isStored(layer) && !isUnpacked.test(layer))
                .map(layer -> new BlobRequest(layer, ContentKind.BLOB, requested.source()))
                .toList();
        if (missing.isEmpty()) {
            return;
        }
        // The config comes first, so that it gets the connection that is already open.
        for (BlobRequest blob :
                Stream.concat(Stream.of(requested.whole()), missing.stream()).toList()) {
            if (!blobs.deliver(blob).leaveForLater()) {
                return;
            }
        }
    }
}
