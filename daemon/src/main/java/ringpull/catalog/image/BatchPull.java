package ringpull.catalog.image;

import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ContentPart;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Blobs;

/** Downloads the small blobs of a long list in batches, as far as other members have them. Used by one thread. */
final class BatchPull {
    private static final int BLOB_BYTES_MAX = Blobs.BATCH_BYTES_MAX / 4;

    /** Fewer blobs than this are downloaded all at once anyway. */
    private static final int BLOBS_MIN = 32;

    /** Each batch that brings nothing delays the ordinary downloads, so this many in a row end the attempt. */
    private static final int FUTILE_MAX = 3;

    private final Map<ContentPart, Source> parts;
    private final Blobs blobs;
    private final Consumer<PartProgress> progress;
    private final Map<ContentPart, PartProgress> done = new HashMap<>();
    private int futile;

    BatchPull(Map<ContentPart, Source> parts, Blobs blobs, Consumer<PartProgress> progress) {
        this.parts = parts;
        this.blobs = blobs;
        this.progress = progress;
    }

    /** Returns the final state of each blob that was downloaded. */
    Map<ContentPart, PartProgress> run() throws InterruptedException {
        List<ContentPart> small = parts.keySet().stream()
                .filter(part -> !part.foreign() && part.sizeBytes() > 0 && part.sizeBytes() <= BLOB_BYTES_MAX)
                .toList();
        if (small.size() < BLOBS_MIN) {
            return done;
        }
        int first = 0;
        long bytes = 0;
        for (int i = 0; i < small.size(); i++) {
            if (i - first == Blobs.BATCH_BLOBS_MAX || bytes + small.get(i).sizeBytes() > Blobs.BATCH_BYTES_MAX) {
                download(small.subList(first, i));
                first = i;
                bytes = 0;
            }
            bytes += small.get(i).sizeBytes();
        }
        download(small.subList(first, small.size()));
        return done;
    }

    private void download(List<ContentPart> batch) throws InterruptedException {
        if (futile == FUTILE_MAX || batch.stream().allMatch(part -> blobs.isStored(part.digest()))) {
            return;
        }
        Map<BlobRequest, Long> sizes = new LinkedHashMap<>();
        for (ContentPart part : batch) {
            try (SourceInUse used = new SourceInUse(Objects.requireNonNull(parts.get(part)))) { // holders need no token
                sizes.put(used.request(part.digest()), part.sizeBytes());
            }
        }
        Map<Digest, String> holders = blobs.downloadBatch(sizes);
        futile = holders.isEmpty() ? futile + 1 : 0;
        for (ContentPart part : batch) {
            String holder = holders.get(part.digest());
            if (holder != null) {
                PartProgress end = new PartProgress(
                        part, part.sizeBytes(), PartProgress.State.DONE, holder, part.sizeBytes(), 0, "");
                done.put(part, end);
                progress.accept(end);
            }
        }
    }
}
