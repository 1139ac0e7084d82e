package ringpull.store;

import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.files.WholeFile;
import ringpull.core.limits.FoldedLog;

/**
 * Reconciles the index with the files when a store opens. A record whose file is missing or has a different size is dropped. A
 * file in {@code blobs} without a record (all files, if the index was damaged) becomes a partial blob with all chunks present;
 * {@link UnindexedBlobs} or the first request verifies it. A link without a record is removed.
 */
final class Recovery {
    private static final Logger log = LoggerFactory.getLogger(Recovery.class);
    private static final FoldedLog checks = FoldedLog.of(Recovery.class);

    private final StoreLayout layout;
    private final Index index;
    private final Removals removals;

    Recovery(StoreLayout layout, Index index, Removals removals) {
        this.layout = layout;
        this.index = index;
        this.removals = removals;
    }

    /** Returns the reconciled contents. */
    Index.Contents run() throws IOException {
        Index.Contents recorded = index.load();

        Map<Digest, Index.PartialRecord> partials = new HashMap<>(recorded.partials());
        Map<Digest, Long> files = check(recorded.blobs(), partials);
        removals.sync();
        partials.putAll(found(files));
        Index.Contents contents = recorded.with(partial(partials));
        removals.sync();
        return contents;
    }

    /** Drops the records that do not match their files, also from {@code partials}. Returns the sizes of the files without a record. */
    private Map<Digest, Long> check(BlobSummaries records, Map<Digest, Index.PartialRecord> partials)
            throws IOException {
        Map<Digest, Long> unrecorded = new HashMap<>();
        Map<Digest, String> damaged = new HashMap<>();
        layout.visitBlobFiles((digest, file) -> {
            BlobSummaries.Row blob = records.find(digest).orElse(null);
            if (blob == null) {
                unrecorded.put(digest, StoreLayout.sizeOf(file));
            } else if (file.isSymbolicLink() || file.size() == blob.sizeBytes()) {
                records.checked(digest, file.isSymbolicLink());
            } else {
                damaged.put(digest, mismatch(file.size(), blob.sizeBytes()));
                Files.deleteIfExists(layout.blob(digest));
            }
        });
        records.stream(flags -> (flags & BlobSummaries.UNCHECKED) != 0)
                .forEach(blob -> damaged.putIfAbsent(
                        blob.digest(),
                        mismatch(null, blob.sizeBytes())
                                + (blob.digest().isPrivate() ? ", or the ring's secret has changed" : "")));
        damaged.forEach((digest, why) -> {
            checks.warn("removed {} from the store: {}", digest, why);
            records.remove(digest);
            partials.remove(digest);
            removals.add(digest);
        });
        return unrecorded;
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
            try {
                // After a crash of the daemon the bytes may be only in memory, and hashes of them are about to be
                // recorded.
                WholeFile.sync(layout.blob(digest));
            } catch (FileSystemException e) {
                checks.warn("cannot open the file of {}; the next start tries again: {}", digest, e.toString());
                continue;
            } catch (IOException e) {
                log.warn("removed the file of {} because it cannot be written to disk: {}", digest, e.toString());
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
                removals.add(digest);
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
