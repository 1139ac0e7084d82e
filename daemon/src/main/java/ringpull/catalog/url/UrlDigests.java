package ringpull.catalog.url;

import java.io.IOException;
import java.time.InstantSource;
import java.util.Optional;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.ring.Holders;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.NameMark;
import ringpull.core.limits.FoldedLog;
import ringpull.store.FileBlobStore;
import ringpull.store.NameMarks;
import ringpull.store.StoredBlob;
import ringpull.store.TagRecords;

/** Maps URLs to the digests of their content. The entries are stored and shared like tag records. Thread-safe. */
public final class UrlDigests {
    private static final FoldedLog log = FoldedLog.of(UrlDigests.class);

    private final FileBlobStore store;
    private final Holders ring;
    private final HomeAnswers homes;
    private final InstantSource clock;

    /** @param homes {@link HomeAnswers#NONE} if members are not authenticated */
    public UrlDigests(FileBlobStore store, Holders ring, HomeAnswers homes, InstantSource clock) {
        this.store = store;
        this.ring = ring;
        this.homes = homes;
        this.clock = clock;
    }

    void pin(ImageName name, Digest digest, long sizeBytes) {
        store.tags().record(name, new TagRecords.TagRecord(digest, "", sizeBytes, clock.instant()));
        try {
            NameMarks.keep(store, name);
        } catch (IOException e) {
            log.warn("cannot announce the URL of {} to other nodes: {}", digest, e.toString());
        }
    }

    /** Returns the newer of this node's entry and the other members'. */
    Optional<Digest> find(ImageName name) throws InterruptedException {
        Optional<TagRecords.TagRecord> own = store.tags().find(name);
        Optional<HomeAnswers.Recalled> told =
                ring.holders(NameMark.digest(name)).isEmpty() ? Optional.empty() : homes.recall(name);
        return told.filter(other -> own.isEmpty()
                        || clock.instant().minus(other.age()).isAfter(own.get().resolvedAt()))
                .map(other -> other.tag().digest())
                .or(() -> own.map(TagRecords.TagRecord::digest));
    }

    /** The size of a blob that this node or another member holds. */
    Optional<Long> heldBytes(Digest digest) {
        return store.find(digest)
                .map(StoredBlob::sizeBytes)
                .or(() -> ring.holders(digest).stream()
                        .map(Holders.Holder::sizeBytes)
                        .findFirst());
    }

    /** See {@link HomeAnswers#firstReader}. */
    Optional<String> firstReader(ImageName name) throws InterruptedException {
        return homes.firstReader(name);
    }
}
