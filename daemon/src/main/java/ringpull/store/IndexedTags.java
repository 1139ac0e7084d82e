package ringpull.store;

import java.io.IOException;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.core.limits.FoldedLog;

/** Tag records in memory, and in the index for the next start. */
final class IndexedTags implements TagRecords {
    private static final FoldedLog log = FoldedLog.of(IndexedTags.class);

    /** Beyond this many records of one kind the oldest are forgotten, an eighth of them at a time. */
    static final int TAGS_MAX = 16_384;

    /** Each kind has its own limit, so that requests for names that never existed, or for many files, cannot evict useful records. */
    private enum Kind {
        TAG,
        REPOSITORY,
        FILE_LIST,
        NEVER_SERVED;

        static Kind of(ImageName name, TagRecord record) {
            if (!record.verdict().wasServed()) {
                return NEVER_SERVED;
            }
            if (name.source() instanceof Source.Hub && name.reference().equals(TagRecords.FILE_LIST)) {
                return FILE_LIST;
            }
            return name.reference().equals(TagRecords.REPOSITORY) ? REPOSITORY : TAG;
        }
    }

    private final Map<ImageName, TagRecord> records = new ConcurrentHashMap<>();

    /** Guards itself, and all changes of {@link #records}. */
    private final Map<Kind, Integer> counts = new EnumMap<>(Kind.class);

    private final Index index;
    private final DiskThreads disk;

    IndexedTags(Map<ImageName, TagRecord> known, Index index, DiskThreads disk) {
        this.index = index;
        this.disk = disk;
        known.forEach(this::put);
    }

    /** Takes effect immediately. The index is written in the background, so that no client waits for a busy disk. */
    @Override
    public void record(ImageName tag, TagRecord answer) {
        put(tag, answer);
        disk.execute(() -> save(tag));
    }

    private void put(ImageName tag, TagRecord answer) {
        synchronized (counts) {
            TagRecord replaced = records.put(tag, answer);
            counts.merge(Kind.of(tag, answer), 1, Integer::sum);
            if (replaced != null) {
                counts.merge(Kind.of(tag, replaced), -1, Integer::sum);
            }
        }
    }

    private synchronized void save(ImageName tag) {
        try {
            TagRecord latest = records.get(tag);
            if (latest != null) {
                index.tag(tag, latest);
                for (ImageName evicted : evict(Kind.of(tag, latest))) {
                    index.removeTag(evicted);
                }
            }
        } catch (IOException e) {
            log.warn("cannot save the answer for {}; it is kept only until the next restart: {}", tag, e.toString());
        }
    }

    private List<ImageName> evict(Kind kind) {
        synchronized (counts) {
            if (counts.getOrDefault(kind, 0) <= TAGS_MAX) {
                return List.of();
            }
            List<ImageName> oldest = records.entrySet().stream()
                    .filter(entry -> Kind.of(entry.getKey(), entry.getValue()) == kind)
                    .sorted(Comparator.comparing(entry -> entry.getValue().resolvedAt()))
                    .limit(TAGS_MAX / 8)
                    .map(Map.Entry::getKey)
                    .toList();
            oldest.forEach(records::remove);
            counts.merge(kind, -oldest.size(), Integer::sum);
            return oldest;
        }
    }

    @Override
    public Optional<TagRecord> find(ImageName tag) {
        return Optional.ofNullable(records.get(tag));
    }

    @Override
    public Map<ImageName, TagRecord> all() {
        return new HashMap<>(records);
    }
}
