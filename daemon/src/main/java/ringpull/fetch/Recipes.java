package ringpull.fetch;

import java.io.IOException;
import java.util.Optional;
import ringpull.core.blob.Digest;
import ringpull.core.trace.BlobTrace;

/** Knows which blobs can be rebuilt from a base. Thread-safe. */
public interface Recipes {
    /**
     * Called at the start of every download, so it must return at once for an unknown blob. Slow work belongs in {@link
     * Recipe#write}, during which waiting clients are kept alive.
     */
    Optional<Recipe> find(BlobRequest request, BlobTrace trace) throws IOException, InterruptedException;

    /** Called when a download has stored its blob and its clients know that. The blob may now serve as a base. */
    default void stored(Digest digest) {}
}
