package ringpull.store;

import java.util.Set;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;

/** Decides whether a blob could be downloaded again if no member had it. */
public final class BlobOrigins {
    private static final String RING_ONLY = Source.RING_ONLY.wireName();

    private BlobOrigins() {}

    /** Whether the blob came from an origin. Getting it again may need a client's credentials, or a URL. */
    public static boolean hasOrigin(StoredBlob blob) {
        return hasOrigin(blob.digest(), blob.sources());
    }

    /** The same for a blob of another member. */
    public static boolean hasOrigin(Digest digest, Set<String> sources) {
        return !sources.contains(StoredBlob.ADDED)
                && (digest.isPrivate() || sources.size() > (sources.contains(RING_ONLY) ? 1 : 0));
    }

    /**
     * Whether the daemon can download a pinned part without a user. It stores neither the credentials for a private blob nor the URL
     * of a file, whose signature may also have expired. An imported image has the name of a registry that may never have had it.
     */
    static boolean isRestorable(NamedContent.Part part, StoredBlob blob) {
        return !blob.digest().isPrivate()
                && !blob.sources().contains(StoredBlob.ADDED)
                && Source.ofWire(part.source())
                        .filter(source -> source instanceof Repository || source instanceof Source.Hub)
                        .isPresent();
    }
}
