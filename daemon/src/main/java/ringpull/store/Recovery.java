package ringpull.store;

import java.io.IOException;
import java.nio.file.Files;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;

/**
 * Reconciles the index with the files when a store opens. A record whose file is missing or has a different size is dropped. A
 * file in {@code blobs} without a record (all files, if the index was damaged) becomes a partial blob with all chunks present;
 * {@link UnindexedBlobs} or the first request verifies it. A link without a record is removed.
 */
final class Recovery {
    private static final Logger log = LoggerFactory.getLogger(Recovery.class);

    private final StoreLayout layout;
    private final Index index;

    Recovery(StoreLayout layout, Index index) {
        this.layout = layout;
        this.index = index;
    }

    /** Returns the reconciled contents. */
    Index.Contents run() throws IOException {
        Index.Contents recorded = index.load();
        Map<Digest, Long> files = layout.blobFiles();
        List<StoredBlob> complete = complete(recorded.blobs(), files);
        Map<Digest, Index.PartialRecord> partials = new HashMap<>(recorded.partials());
        partials.putAll(found(files));
        return recorded.with(complete, partial(partials));
    }

    /** @param files those that have a record are taken out */
    private List<StoredBlob> complete(List<StoredBlob> records, Map<Digest, Long> files) throws IOException {
        List<StoredBlob> kept = new ArrayList<>();
        Map<Digest, Digest> names = namesOf(files);
        for (StoredBlob record : records) {
            StoredBlob blob = new StoredBlob(
                    names.getOrDefault(record.digest(), record.digest()),
                    record.sizeBytes(),
                    record.mediaType(),
                    record.sources(),
                    record.lastUse());
            Long size = files.remove(blob.digest());
            if (size != null && (size == blob.sizeBytes() || size == StoreLayout.LINK_BYTES)) {
                kept.add(blob);
            } else {
                log.warn("removed {} from the store: {}", blob.digest(), mismatch(size, blob.sizeBytes()));
                index.remove(blob.digest());
                if (size != null) {
                    Files.deleteIfExists(layout.blob(blob.digest()));
                }
            }
        }
        return kept;
    }

    /**
     * The index has only a private blob's internal name. The name parsed from its file name also includes the content
     * digest.
     */
    private static Map<Digest, Digest> namesOf(Map<Digest, Long> files) {
        return files.keySet().stream().filter(Digest::isPrivate).collect(Collectors.toMap(name -> name, name -> name));
    }

    /** Moves the files only after all their records are synced; otherwise the next start would find unknown partial files. */
    private Map<Digest, Index.PartialRecord> found(Map<Digest, Long> files) throws IOException {
        Map<Digest, Index.PartialRecord> records = new HashMap<>();
        for (Map.Entry<Digest, Long> file : files.entrySet()) {
            Digest digest = file.getKey();
            long sizeBytes = file.getValue();
            if (sizeBytes == StoreLayout.LINK_BYTES) {
                Files.deleteIfExists(layout.blob(digest));
                continue;
            }
            if (sizeBytes > Chunk.BLOB_BYTES_MAX) {
                log.warn("removed the file of {}: {} bytes is above the size limit for a blob", digest, sizeBytes);
                Files.deleteIfExists(layout.blob(digest));
                continue;
            }
            Instant lastUse = Files.getLastModifiedTime(layout.blob(digest)).toInstant();
            records.put(digest, Index.PartialRecord.whole(sizeBytes, lastUse));
        }
        int left = records.size();
        for (Map.Entry<Digest, Index.PartialRecord> record : records.entrySet()) {
            left--;
            index.partial(record.getKey(), record.getValue(), left == 0, 0, List.of());
        }
        layout.unpublish(records.keySet());
        return records;
    }

    private Map<Digest, Index.PartialRecord> partial(Map<Digest, Index.PartialRecord> records) throws IOException {
        Map<Digest, Long> files = layout.partialFiles();
        Map<Digest, Digest> names = namesOf(files);
        Map<Digest, Index.PartialRecord> kept = new HashMap<>();
        for (Map.Entry<Digest, Index.PartialRecord> entry : records.entrySet()) {
            Digest digest = names.getOrDefault(entry.getKey(), entry.getKey());
            Long size = files.get(digest);
            if (size != null && size == entry.getValue().sizeBytes()) {
                files.remove(digest);
                kept.put(digest, entry.getValue());
            } else {
                log.info(
                        "removed the partial download of {}: {}",
                        digest,
                        mismatch(size, entry.getValue().sizeBytes()));
                index.removePartial(digest);
            }
        }
        for (Digest digest : files.keySet()) {
            Files.deleteIfExists(layout.partial(digest));
        }
        return kept;
    }

    private static String mismatch(@Nullable Long fileBytes, long recordedBytes) {
        return fileBytes == null
                ? "its file is missing"
                : "its file has " + fileBytes + " bytes instead of " + recordedBytes;
    }
}
