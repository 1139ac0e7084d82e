package ringpull.store;

import java.time.Instant;
import java.util.Set;
import ringpull.core.blob.Digest;

/**
 * A complete, verified blob.
 *
 * @param mediaType as the origin reported it; empty if unknown
 * @param sources origin repositories ({@code registry/path}) through which clients asked for it
 * @param lastUse when it was last opened or received
 */
public record StoredBlob(Digest digest, long sizeBytes, String mediaType, Set<String> sources, Instant lastUse) {
    /** Among the sources of a blob that the operator added or imported: no origin can withdraw it. Sorts after all repositories. */
    public static final String ADDED = "~added";

    public StoredBlob {
        sources = Set.copyOf(sources);
    }

    public BlobSummary summary() {
        return new BlobSummary(digest, sizeBytes, lastUse);
    }
}
