package ringpull.store;

import java.io.IOException;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.core.limits.FoldedLog;

/**
 * Tag records in memory, and in the index for the next start. A record that cannot be written stays in force, and is written later. Those
 * that pins need also have a copy outside the index, so that pinned names still resolve in an outage after the index is rebuilt.
 */
final class IndexedTags implements TagRecords {
    private static final FoldedLog log = FoldedLog.of(IndexedTags.class);

    /** Beyond this many records of one kind an eighth of them is forgotten: the oldest, then those whose blob is stored, and those of pins last. */
    static final int TAGS_MAX = 16_384;

    /** Each kind has its own limit, so that requests for names that never existed, or for many files, cannot evict useful records. */
    private enum Kind {
        TAG,
        DIGEST,
        SHARED,
        LATEST,
        ANONYMOUS,
        REPOSITORY,
        FILE_LIST,
        NEVER_SERVED;

        static Kind of(ImageName name, TagRecord record) {
            if (!record.verdict().wasServed()) {
                return NEVER_SERVED;
            }
            if (TagRecords.isAnonymousAnswer(name)) {
                return ANONYMOUS;
            }
            if (name.source() instanceof Source.Url && name.reference().equals("latest")) {
                return LATEST; // a file of a bucket has this record beside that of its version
            }
            if (name.source() instanceof Source.Url || name.isPublished()) {
                return SHARED;
            }
            if (name.source() instanceof Source.Hub && name.reference().equals(TagRecords.FILE_LIST)) {
                return FILE_LIST;
            }
            if (name.reference().equals(TagRecords.REPOSITORY)) {
                return REPOSITORY;
            }
            return ImageName.isTag(name.reference()) ? TAG : DIGEST;
        }
    }

    private final Map<ImageName, TagRecord> records = new ConcurrentHashMap<>();

    /** Guards itself, and all changes of {@link #records}. */
    private final Map<Kind, Integer> counts = new EnumMap<>(Kind.class);

    private final Index index;
    private final DiskThreads disk;
    private final StoreFault fault;
    private final Predicate<Digest> isStored;

    private volatile Optional<TagRecords.OfPins> pins = Optional.empty();

    /** The records that the index does not have yet. */
    private final Set<ImageName> unsaved = ConcurrentHashMap.newKeySet();

    /** Whether the records that pins need may differ from their copies. */
    private final AtomicBoolean isBackupDue = new AtomicBoolean(true);

    /** The copies, if this process has written them. Guarded by this object's monitor. */
    private Optional<Map<ImageName, TagRecord>> backup = Optional.empty();

    IndexedTags(
            Map<ImageName, TagRecord> known,
            Index index,
            DiskThreads disk,
            StoreFault fault,
            Predicate<Digest> isStored) {
        this.fault = fault;
        this.isStored = isStored;
        this.index = index;
        this.disk = disk;
        known.forEach(this::put);
    }

    /** Takes effect immediately. The index is written in the background, so that no client waits for a busy disk. */
    @Override
    public void record(ImageName tag, TagRecord answer) {
        put(tag, answer);
        unsaved.add(tag);
        isBackupDue.set(true);
        disk.execute(() -> trySave(tag));
        pins.ifPresent(listener -> listener.recorded(tag));
    }

    void follow(TagRecords.OfPins listener) {
        pins = Optional.of(listener);
    }

    /** Returns when all records are on disk. */
    void sync() throws IOException {
        disk.run(() -> {
            saveAll();
            index.sync();
        });
    }

    /** Writes the records whose first write has failed, and the copies for pins. */
    void saveAll() throws IOException {
        for (ImageName tag : List.copyOf(unsaved)) {
            save(tag);
        }
        backUp();
    }

    /** Writes all records again, after the index was deleted. */
    synchronized void rewrite() throws IOException {
        unsaved.addAll(records.keySet());
        backup = Optional.empty();
        isBackupDue.set(true);
        saveAll();
    }

    void pinsChanged() {
        isBackupDue.set(true);
    }

    private synchronized void backUp() throws IOException {
        TagRecords.OfPins listener = pins.orElse(null);
        if (listener == null || !isBackupDue.getAndSet(false)) {
            return;
        }
        Map<ImageName, TagRecord> needed = all();
        needed.entrySet().removeIf(record -> !listener.needs(record.getKey(), record.getValue()));
        try {
            if (!backup.equals(Optional.of(needed))) {
                index.backUp(needed);
                backup = Optional.of(needed);
            }
        } catch (IOException e) {
            isBackupDue.set(true);
            throw e;
        }
    }

    /** A copy must not bring back what the origin has withdrawn. */
    private synchronized void backUpIfWithdrawn(ImageName tag) throws IOException {
        TagRecord latest = records.get(tag);
        if (latest != null
                && latest.verdict().isWithdrawal()
                && backup.map(copies -> copies.containsKey(tag)).orElse(true)) {
            backUp();
        }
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

    private synchronized void save(ImageName tag) throws IOException {
        TagRecord latest = records.get(tag);
        if (latest != null && unsaved.contains(tag)) {
            index.tag(tag, latest);
            unsaved.remove(tag);
            if (!latest.equals(records.get(tag))) {
                unsaved.add(tag);
            }
            for (ImageName evicted : evict(Kind.of(tag, latest))) {
                unsaved.remove(evicted);
                index.removeTag(evicted);
            }
        }
    }

    private void trySave(ImageName tag) {
        try {
            save(tag);
            backUpIfWithdrawn(tag);
        } catch (IOException e) {
            fault.report(e);
            log.warn("cannot save the answer for {} yet: {}", tag, e.toString());
        }
    }

    private List<ImageName> evict(Kind kind) {
        synchronized (counts) {
            if (counts.getOrDefault(kind, 0) <= TAGS_MAX) {
                return List.of();
            }
            Map<Integer, List<ImageName>> byWorth = records.entrySet().stream()
                    .filter(entry -> Kind.of(entry.getKey(), entry.getValue()) == kind)
                    .sorted(Comparator.comparing(entry -> entry.getValue().resolvedAt()))
                    .collect(Collectors.groupingBy(
                            entry -> worth(entry.getKey(), entry.getValue()),
                            TreeMap::new,
                            Collectors.mapping(Map.Entry::getKey, Collectors.toList())));
            List<ImageName> oldest = byWorth.values().stream()
                    .flatMap(List::stream)
                    .limit(TAGS_MAX / 8)
                    .toList();
            oldest.forEach(records::remove);
            counts.merge(kind, -oldest.size(), Integer::sum);
            return oldest;
        }
    }

    private int worth(ImageName key, TagRecord record) {
        if (pins.filter(listener -> listener.needs(key, record)).isPresent()) {
            return 2;
        }
        return isStored.test(record.digest()) ? 1 : 0;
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
