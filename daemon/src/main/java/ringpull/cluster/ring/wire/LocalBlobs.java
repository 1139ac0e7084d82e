package ringpull.cluster.ring.wire;

import java.util.List;
import ringpull.core.blob.Digest;

/** This node's complete, verified blobs. No method reads the disk. */
public interface LocalBlobs {
    long count();

    /** -1 if the blob is not stored. */
    long sizeBytes(Digest digest);

    boolean isPinned(Digest digest);

    /** The most recently used of the pinned blobs, or of the others, oldest first. */
    List<Digest> latest(boolean pinned, int max);
}
