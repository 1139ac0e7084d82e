package ringpull.store;

import java.io.IOException;
import java.nio.ByteBuffer;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.NameMark;
import ringpull.core.blob.Proof;

/** Puts a {@link NameMark} into a store, so that other members can find the nodes that can resolve the name. */
public final class NameMarks {
    private NameMarks() {}

    public static void keep(BlobStore store, ImageName name) throws IOException {
        keep(store, NameMark.bytes(name));
    }

    /** Stores any small blob that this node has made. Synchronized, because the store allows one writer per blob. */
    public static synchronized Digest keep(BlobStore store, byte[] bytes) throws IOException {
        Digest digest = Digest.of(bytes);
        if (store.find(digest).isPresent()) {
            return digest;
        }
        try (PartialBlob mark = store.receive(digest, bytes.length)) {
            mark.write(0, ByteBuffer.wrap(bytes));
            mark.received(new ByteRange(0, bytes.length));
            mark.complete(Proof.of(digest, ByteBuffer.wrap(bytes)), "", "");
            return digest;
        } catch (StoreFull | DigestMismatch e) {
            throw new IOException(e.getMessage(), e);
        }
    }
}
