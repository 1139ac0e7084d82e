package ringpull.api.mirror;

import java.io.IOException;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;

/** Verifies complete blobs on disk before their bytes are sent. Thread-safe. */
@FunctionalInterface
public interface SoundReads {
    /**
     * Returns the end of the intact bytes at the start of this range. If that is the start itself, the chunk there is
     * damaged: the blob is no longer complete, and the next request for it joins the repair download. May block on the
     * disk.
     */
    long soundEnd(BlobFile file, ByteRange wanted) throws IOException, InterruptedException;
}
