package ringpull.api.mirror;

import java.io.IOException;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;

/** Checks complete blobs on disk before their bytes leave. For any thread. */
@FunctionalInterface
public interface SoundReads {
    /**
     * How far, from the start of this range, the bytes of a complete blob are its own still. At the start itself: a chunk there is
     * damaged; the blob is complete no more, and whoever asks for it again has the fetch that mends it. May wait for the disk.
     */
    long soundEnd(BlobFile file, ByteRange wanted) throws IOException, InterruptedException;
}
