package ringpull.catalog.tag;

import java.time.InstantSource;
import ringpull.cluster.records.SharedRecords;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.OriginVerdict;
import ringpull.core.blob.Repository;
import ringpull.origin.Grantors;
import ringpull.store.TagRecords;

/** Keeps the grantors across restarts, among the records that no other member sees. */
public final class StoredGrantors implements Grantors {
    private final TagRecords records;
    private final InstantSource clock;

    public StoredGrantors(TagRecords records, InstantSource clock) {
        this.records = records;
        this.clock = clock;
    }

    @Override
    public void record(String name, boolean isRegistry) {
        if (isRegistry != isRegistry(name)) {
            records.record(
                    key(name),
                    TagRecords.TagRecord.of(isRegistry ? OriginVerdict.FOUND : OriginVerdict.MISSING, clock.instant()));
        }
    }

    @Override
    public boolean isRegistry(String name) {
        return records.find(key(name))
                .filter(record -> !record.verdict().isRefusal())
                .isPresent();
    }

    @Override
    public boolean hasRefused(Repository repository) {
        return records.find(new ImageName(repository, TagRecords.REPOSITORY))
                .filter(record -> record.verdict().isRefusal())
                .isPresent();
    }

    private static ImageName key(String name) {
        return SharedRecords.key("grantor of " + name, TagRecords.ANONYMOUS);
    }
}
