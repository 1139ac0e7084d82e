package ringpull.store;

import com.google.common.util.concurrent.Striped;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.locks.Lock;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.Verification;
import ringpull.core.blob.VerifiedBlob;

/** Stores blobs that are in memory as a whole. */
public final class WholeBlobs {
    /** A writer waits for another one of the same content, so that its caller does not start a download beside that write. */
    private static final Striped<Lock> WRITERS = Striped.lazyWeakLock(1 << 30);

    private WholeBlobs() {}

    /** {@link BlobStore#receive} for a download. It first lets a {@link #put} of the same blob end, and then finds the blob stored. */
    public static PartialBlob receiveAfterWriters(BlobStore store, Digest digest, long sizeBytes)
            throws IOException, StoreFull {
        Lock writer = WRITERS.get(List.of(store, digest));
        writer.lock();
        try {
            return store.receive(digest, sizeBytes);
        } finally {
            writer.unlock();
        }
    }

    /** Does nothing if the blob is stored, or is being downloaded. */
    public static void put(BlobStore store, Digest digest, ByteBuffer content, String mediaType, String source)
            throws IOException, StoreFull, DigestMismatch {

        if (store.find(digest).isPresent()) {
            store.noteSource(digest, source);
            return;
        }
        var _ = put(store, Verification.of(digest, content.duplicate()), content, mediaType, source);
    }

    /** The same for verified content. Returns whether it has stored the blob. */
    public static boolean put(
            BlobStore store, VerifiedBlob verified, ByteBuffer content, String mediaType, String source)
            throws IOException, StoreFull {
        int sizeBytes = content.remaining();
        Lock writer = WRITERS.get(List.of(store, verified.digest()));
        writer.lock();
        try (PartialBlob blob = store.receive(verified.digest(), sizeBytes)) {
            if (blob.presentBytes() > 0) {
                blob.reset(); // an earlier download has left unverified chunks, which a write would keep
            }
            if (sizeBytes > 0) {
                blob.write(0, content.duplicate());
                blob.received(new ByteRange(0, sizeBytes));
            }
            blob.complete(verified, mediaType, source);
            return true;
        } catch (IllegalStateException e) {
            return false; // the blob is stored, or a download has it
        } finally {
            writer.unlock();
        }
    }
}
