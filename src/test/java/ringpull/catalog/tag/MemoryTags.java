package ringpull.catalog.tag;

import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import ringpull.core.blob.ImageName;
import ringpull.store.TagRecords;

/** Tag records without a store and without a limit, for tests. */
public final class MemoryTags implements TagRecords {
    private final Map<ImageName, TagRecord> records = new ConcurrentHashMap<>();

    @Override
    public void record(ImageName tag, TagRecord answer) {
        records.put(tag, answer);
    }

    @Override
    public Optional<TagRecord> find(ImageName tag) {
        return Optional.ofNullable(records.get(tag));
    }

    @Override
    public Map<ImageName, TagRecord> all() {
        return Map.copyOf(records);
    }
}
