package ringpull.jobs.scrub;

import java.io.IOException;
import java.util.BitSet;
import java.util.Optional;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Source;
import ringpull.core.limits.FoldedLog;
import ringpull.core.trace.Journal;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Blobs;
import ringpull.fetch.Delivery;
import ringpull.store.BlobStore;
import ringpull.store.StoredBlob;

/** Handles a corrupt stored blob: removes it from the inventory, and downloads the corrupt chunks again. */
public final class Damage {
    private static final FoldedLog log = FoldedLog.of(Damage.class);

    private final BlobStore store;
    private final Blobs blobs;
    private final Journal journal;

    public Damage(BlobStore store, Blobs blobs, Journal journal) {
        this.store = store;
        this.blobs = blobs;
        this.journal = journal;
    }

    /**
     * Handles corrupt chunks in a complete blob. The caller must have just verified all other chunks.
     *
     * @return a human-readable description of the damage and the action taken
     */
    public String found(Digest digest, BitSet chunks) throws IOException, InterruptedException {
        Optional<StoredBlob> blob = store.find(digest);
        if (blob.isEmpty()) {
            return "it was removed in the meantime";
        }
        int count = chunks.cardinality();
        int all = Chunk.count(blob.get().sizeBytes());
        String what = count + " of " + Math.max(1, all) + " chunks on disk are corrupt";
        log.error("{}: {}, starting at chunk {}; check the disk", digest, what, chunks.nextSetBit(0));
        boolean left = count >= all ? store.remove(digest) : store.demote(digest, chunks);
        String next = left ? fetchAgain(blob.get()) : "it was removed in the meantime";
        journal.note(digest, "damaged", "", 0, what + "; " + next);
        return what + "; " + next;
    }

    private String fetchAgain(StoredBlob blob) throws IOException, InterruptedException {
        ContentKind kind =
                blob.mediaType().contains("manifest") || blob.mediaType().contains("image.index")
                        ? ContentKind.MANIFEST
                        : ContentKind.BLOB;
        Optional<Source> source = blob.sources().stream()
                .sorted()
                .findFirst()
                .flatMap(Source::ofWire)
                .flatMap(Source::known);
        return switch (blobs.deliver(new BlobRequest(blob.digest(), kind, source))) {
            case Delivery.Complete(BlobFile file, String mediaType) -> {
                file.close();
                yield "it has been restored";
            }
            case Delivery.Arriving _ -> "it is being downloaded again";
            case Delivery.PassThrough pass -> {
                pass.stream().close();
                yield "it cannot be downloaded again, because " + pass.detail();
            }
            case Delivery.Manifest _, Delivery.Part _ ->
                "it cannot be downloaded again, because the store cannot take it";
            case Delivery.Nowhere(Reason reason, String detail) ->
                "it will be downloaded again on the next request: " + detail;
        };
    }
}
