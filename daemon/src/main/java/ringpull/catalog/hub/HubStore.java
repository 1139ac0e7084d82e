package ringpull.catalog.hub;

import java.io.IOException;
import java.nio.ByteBuffer;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.Proof;
import ringpull.core.blob.Source;
import ringpull.core.limits.FoldedLog;
import ringpull.origin.hub.HubOrigin;
import ringpull.store.BlobStore;
import ringpull.store.PartialBlob;
import ringpull.store.StoreFull;

/** Writes a hub's small files and file lists into the store. Thread-safe. */
public final class HubStore implements HubOrigin.Keeper {
    private static final FoldedLog log = FoldedLog.of(HubStore.class);

    private final BlobStore store;

    public HubStore(BlobStore store) {
        this.store = store;
    }

    @Override
    public void keep(Digest digest, ByteBuffer content, String mediaType, Source source) {
        int sizeBytes = content.remaining();
        if (store.find(digest).isPresent()) {
            store.noteSource(digest, source.wireName());
            return;
        }
        try (PartialBlob blob = store.receive(digest, sizeBytes)) {
            if (sizeBytes > 0) {
                blob.write(0, content.duplicate());
                blob.received(new ByteRange(0, sizeBytes));
            }
            blob.complete(Proof.of(digest, content.duplicate()), mediaType, source.wireName());
        } catch (IllegalStateException e) {
            log.debug("{} is being stored by a download", digest);
        } catch (StoreFull | IOException | DigestMismatch e) {
            log.warn("cannot store {}: {}", source, e.getMessage());
        }
    }
}
