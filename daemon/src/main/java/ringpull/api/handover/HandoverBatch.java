package ringpull.api.handover;

import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import ringpull.core.blob.Digest;
import ringpull.store.BlobSummary;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.Names;
import ringpull.store.StoredBlob;
import ringpull.v1.TakeRequest;

/**
 * Blobs that one other member takes over together.
 *
 * @param content its name is empty if the blobs do not go under a name
 * @param blobs those of the content that this node has
 * @param isPinned whether the operator has pinned the content
 * @param keep the number of versions that its name keeps, if a publisher has pinned the content; otherwise 0
 * @param cordon the id of the cordon that the batch and its pins belong to; empty if there is none
 */
public record HandoverBatch(NamedContent content, List<BlobSummary> blobs, boolean isPinned, int keep, String cordon) {
    static final int BLOBS_MAX = 256;

    boolean isKept() {
        return isPinned || keep > 0;
    }

    String description() {
        return content.name().isEmpty()
                ? blobs.getFirst().digest() + (blobs.size() == 1 ? "" : " and " + (blobs.size() - 1) + " more blobs")
                : content.name();
    }

    /** A batch with all stored blobs of the content. */
    public static HandoverBatch of(NamedContent content, FileBlobStore store, boolean isPinned, int keep) {
        List<BlobSummary> blobs = content.parts().stream()
                .filter(part -> part.sizeBytes() > 0)
                .flatMap(part -> store.names().stored(part).stream())
                .toList();
        return new HandoverBatch(content, blobs, isPinned, keep, "");
    }

    /** Divides blobs into batches without a name. */
    static List<HandoverBatch> of(List<BlobSummary> blobs, String cordon) {
        List<HandoverBatch> batches = new ArrayList<>();
        for (int from = 0; from < blobs.size(); from += BLOBS_MAX) {
            List<BlobSummary> some = blobs.subList(from, Math.min(blobs.size(), from + BLOBS_MAX));
            List<NamedContent.Part> parts = some.stream()
                    .map(blob -> new NamedContent.Part(blob.digest(), blob.sizeBytes(), "", ""))
                    .toList();
            batches.add(new HandoverBatch(
                    new NamedContent("", NamedContent.Kind.FILES, "", parts, Instant.EPOCH), some, false, 0, cordon));
        }
        return batches;
    }

    /** Divides this batch. Only a hidden name is kept, because it does not stand for a complete set of files. */
    List<HandoverBatch> divide() {
        return of(blobs, cordon).stream()
                .map(some -> content.isHidden()
                        ? new HandoverBatch(content.with(some.content.parts()), some.blobs, false, 0, cordon)
                        : some)
                .toList();
    }

    public TakeRequest.Builder request(FileBlobStore store) {
        Names names = store.names();
        NamedContent stored = names.asStored(content);
        Map<Digest, BlobSummary> byDigest = new HashMap<>();
        blobs.forEach(blob -> byDigest.put(blob.digest(), blob));
        TakeRequest.Builder request = TakeRequest.newBuilder()
                .setContent(names.encode(stored))
                .setPin(isPinned)
                .setKeep(keep)
                .setCordon(cordon);
        for (int i = 0; i < stored.parts().size(); i++) {
            BlobSummary blob = byDigest.remove(stored.parts().get(i).digest());
            if (blob != null) {
                request.addBlobs(TakeRequest.Blob.newBuilder()
                        .setPart(i)
                        .addAllSources(store.findOnDisk(blob.digest())
                                .map(StoredBlob::sources)
                                .orElse(Set.of())));
            }
        }
        return request;
    }
}
