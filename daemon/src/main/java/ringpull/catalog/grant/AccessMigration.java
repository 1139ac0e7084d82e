package ringpull.catalog.grant;

import com.google.common.collect.Comparators;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.OriginVerdict;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.store.BlobStore;
import ringpull.store.FileBlobStore;
import ringpull.store.TagRecords;
import ringpull.store.TagRecords.TagRecord;

/**
 * Release 0.1.0 did not record which repositories it could read, so a later refusal would not count as a withdrawal. This step derives
 * those records from the stored tags and blobs.
 */
public final class AccessMigration {
    /** The time of a download is unknown. This one makes a recheck due, and loses against any answer that a member has. */
    private static final Instant LONG_AGO = Instant.EPOCH.plusSeconds(1);

    private AccessMigration() {}

    public static void run(FileBlobStore store) {
        TagRecords records = store.tags();
        Map<Source, Instant> served = new HashMap<>();
        Set<Source> untagged = new HashSet<>(PublicBlobs.downloadedFrom(store.blobs()
                .limit(BlobStore.CACHED_RECORDS)
                .flatMap(blob -> store.find(blob.digest()).stream())
                .toList()));
        records.all().forEach((tag, record) -> {
            if (records.find(TagRecords.imported(tag)).isPresent()) {
                untagged.remove(tag.source());
            } else if (tag.source() instanceof Repository && isSuccess(record)) {
                served.merge(tag.source(), record.resolvedAt(), Comparators::max);
            }
        });
        untagged.forEach(repository -> served.putIfAbsent(repository, LONG_AGO));
        served.forEach((repository, at) -> {
            ImageName key = new ImageName(repository, TagRecords.REPOSITORY);
            if (records.find(key).isEmpty()) {
                records.record(key, TagRecord.of(OriginVerdict.FOUND, at));
            }
        });
    }

    /** The records that an earlier step has derived from manifests are no answers of an origin. */
    private static boolean isSuccess(TagRecord record) {
        return !record.verdict().isRefusal() && !record.equals(TagRecord.servedOnce(record.digest()));
    }
}
