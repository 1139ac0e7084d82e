package ringpull.catalog.url;

import java.util.Optional;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.image.PartProgress;
import ringpull.cluster.records.SharedRecords;
import ringpull.cluster.ring.Holders;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.store.BlobStore;
import ringpull.store.StoredBlob;

/** The ring's records of the digests of files. Thread-safe. */
record FileRecords(SharedRecords records, BlobStore store, Holders ring) {
    Optional<Digest> find(ImageName name) throws InterruptedException {
        return records.find(name).stream().findFirst().map(found -> records.blob(name, found.digest()));
    }

    /** The size of a blob that this node or another member holds. */
    Optional<Long> heldBytes(Digest digest) {
        return store.find(digest)
                .map(StoredBlob::sizeBytes)
                .or(() -> ring.find(digest, true).stream()
                        .map(Holders.Holder::sizeBytes)
                        .findFirst());
    }

    /** The digest of a version, if a member has recorded it and has the file. */
    Optional<Digest> known(ImageName version) throws InterruptedException {
        return find(version).filter(found -> heldBytes(found).isPresent());
    }

    ContentPulls.Pulled recorded(ImageName name, ContentPulls.Pulled pulled) {
        PartProgress end = pulled.parts().getFirst();
        if (end.state() != PartProgress.State.FAILED) {
            records.put(name, end.part().digest().content(), "", end.part().sizeBytes());
        }
        return pulled;
    }
}
