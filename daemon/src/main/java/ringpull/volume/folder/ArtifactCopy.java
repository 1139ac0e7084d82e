package ringpull.volume.folder;

import com.google.common.math.LongMath;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.LongConsumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Digest;
import ringpull.core.files.FileProblem;
import ringpull.core.manifest.ContentPart;
import ringpull.volume.disk.FreeSpace;
import ringpull.volume.disk.Parallel;
import ringpull.volume.disk.TargetFolder;
import ringpull.volume.folder.LayerWriter.Found;
import ringpull.volume.list.ArtifactLayer;
import ringpull.volume.list.ArtifactLayers.Entry;
import ringpull.volume.list.ArtifactSource;
import ringpull.volume.list.RelativePath;
import ringpull.volume.record.CopyRecord;
import ringpull.volume.record.FileDigests;

/**
 * Writes the files of artifacts into a folder, as their layers arrive. Where the file system can, the files share their blocks with the
 * store until one of the two is changed.
 *
 * <p>A loop that downloads and writes each file is not enough. All ranks of a job may pull into one folder at once, the folder may
 * contain another version of the model, and the copies may compete with the store for one disk. {@link LayerWriter} writes or compares
 * a single layer. This class decides the locking, the order, and when to stop.
 *
 * <p>A command that finds a file missing takes a <em>turn</em>: a lock in the folder, whose key is derived from the list of files.
 * Other commands with that list wait for the lock, find nothing missing, release it, and compare the files concurrently. A lock with a
 * random key excludes no other command, and only protects this command's part files.
 *
 * <p>Existing files are compared before missing ones are written. After a difference, the missing files of that list are skipped, so
 * that the folder does not mix two versions. An archive can be compared only while it is unpacked, so the layers before it stay.
 *
 * <p>Plain files go through a {@link WriteQueue}, which writes them in parallel and reports them in order. They are written one by one
 * if two claim the same path. So are an artifact's large files if space is short, because the store cannot evict a blob during its
 * copy.
 *
 * <p>Used by one thread, except for {@link #writeEarly}, for which {@link #close} waits.
 */
public final class ArtifactCopy implements AutoCloseable {
    private static final String ELSEWHERE = ", or choose another folder with --to";

    /** A shorter list of small files is written and reported file by file. */
    private static final int QUEUED_FILES_MIN = 50;

    private final TargetFolder target;
    private final LayerWriter writer;

    /** Empty if there is none, or it belongs to the caller. */
    private final Optional<CopyRecord> ownRecord;

    private final Path store;
    private final Progress progress;
    private boolean isFull;
    private TargetFolder.@Nullable Turn turnForAll;

    /** The files that were written before their turn, by name. */
    private final Map<String, LayerWriter.Written> early = new ConcurrentHashMap<>();

    /** Early writes share this, and {@link #close} waits for them. */
    private final ReadWriteLock use = new ReentrantReadWriteLock();

    private boolean isClosed;

    /** Why the current list adds no more files to the folder; empty while no existing file is in the way. */
    private String conflict = "";

    /** Receives the progress of each layer. */
    public interface Progress {
        /** Reports the bytes written so far, from any thread. */
        void writes(ContentPart layer, long bytes);

        /** Precedes the results of a list. */
        default void begins(int layers) {}

        void ended(PlacedLayer layer);

        /** Another command is writing the same files. */
        void waits();

        /** Reports a problem that does not fail the command. */
        void note(String text);
    }

    /**
     * @param folder is created if it is missing
     * @param store the daemon's folder of blobs
     */
    public ArtifactCopy(Path folder, Path store, Progress progress) throws IOException {
        this(folder, store, progress, Optional.empty(), true);
    }

    /** For one of several folders that share a record. */
    ArtifactCopy(Path folder, Path store, Progress progress, Optional<CopyRecord> record) throws IOException {
        this(folder, store, progress, record, false);
    }

    private ArtifactCopy(Path folder, Path store, Progress progress, Optional<CopyRecord> record, boolean opensRecord)
            throws IOException {
        try {
            target = TargetFolder.open(folder);
        } catch (IOException e) {
            throw FileProblem.writing(folder, e);
        }
        ownRecord = opensRecord ? CopyRecord.open(target) : Optional.empty();
        writer = new LayerWriter(target, record.or(() -> ownRecord));
        this.store = store;
        this.progress = progress;
    }

    /** Whether a folder has an entry with a file's name. */
    public static boolean exists(Path folder, String name) {
        return RelativePath.ofEntry(name)
                .filter(path -> Files.exists(folder.resolve(path.toString()), LinkOption.NOFOLLOW_LINKS))
                .isPresent();
    }

    /** See {@link LayerWriter#mayReuse}. */
    ArtifactCopy reusing(List<Path> folders) {
        writer.mayReuse(folders);
        return this;
    }

    TargetFolder target() {
        return target;
    }

    FileDigests digests() {
        return writer.digests();
    }

    Progress progress() {
        return progress;
    }

    TargetFolder.Turn lock(String key) throws IOException, InterruptedException {
        if (turnForAll != null) {
            return () -> {};
        }
        TargetFolder.Turn turn = target.lock(key, progress::waits);
        writer.digests().reload();
        return turn;
    }

    /** Whether the disk has space to write large files in parallel. The store cannot evict a blob while it is being copied. */
    public boolean fitsInParallel(List<Entry> entries) {
        if (Files.exists(store) && !target.sharesFileSystem(store)) { // an ordinary user cannot see the store
            return true;
        }
        List<Long> sizes = entries.stream()
                .map(entry -> entry.layer().part().sizeBytes())
                .sorted(Collections.reverseOrder())
                .toList();
        try {
            target.checkSpace(Stream.concat(sizes.stream(), sizes.stream().limit(WriteQueue.THREADS))
                    .reduce(0L, LongMath::saturatedAdd));
            return true;
        } catch (FreeSpace.Exhausted e) {
            return false;
        }
    }

    /** Locks the folder until {@link #unlock} if one of these files is missing. Call it before any is downloaded. */
    public void lockFor(List<String> names) throws IOException, InterruptedException {
        if (lacksAny(names)) {
            turnForAll = lock(String.join("\n", names));
            if (!lacksAny(names)) {
                unlock(); // The ranks that did not write compare at the same time.
            }
        }
    }

    private boolean lacksAny(List<String> names) {
        return !names.stream().allMatch(name -> exists(target.path(), name));
    }

    public void unlock() {
        if (turnForAll != null) {
            turnForAll.close();
            turnForAll = null;
        }
    }

    /** Whether a file is unchanged in the folder, or can be linked from an earlier version or from another name. */
    public boolean hasContent(Entry file) {
        return writer.hasContent(file.layer());
    }

    /** Places a file whose content the folder {@linkplain #hasContent has}, and returns its digest. Its {@code run} then only reports it. */
    public Optional<String> reuse(Entry file) throws InterruptedException {
        return early(file.layer(), _ -> {
            throw new IOException("it must be downloaded");
        });
    }

    /** Writes a single file if it is missing. Its {@code run} then only reports it, or tries again after a failure. Thread-safe. */
    public void writeEarly(Entry file, ArtifactSource.Content content) throws InterruptedException {
        use.readLock().lock();
        try {
            if (!isClosed && writer.needs(file.layer())) {
                var _ = early(file.layer(), _ -> content);
            }
        } finally {
            use.readLock().unlock();
        }
    }

    private Optional<String> early(ArtifactLayer layer, LayerWriter.Download download) throws InterruptedException {
        LayerWriter.Written written = writer.write(layer, download, _ -> {});
        if (written.layer().state().isFailure()) {
            return Optional.empty();
        }
        early.put(layer.name(), written);
        return Optional.of(written.layer().digest());
    }

    /**
     * Layers whose files exist already are compared with them, and not downloaded. If one differs, no file is added.
     *
     * @throws IOException if the files cannot fit on the target's file system
     */
    public List<PlacedLayer> run(List<Entry> entries, ArtifactSource source) throws IOException, InterruptedException {
        // In a long list, looking for a missing file costs as much as comparing them all.
        if (entries.size() > QUEUED_FILES_MIN) {
            forget();
            if (!needsAny(entries.subList(0, QUEUED_FILES_MIN))) {
                List<Found> found = compare(entries);
                if (!found.contains(Found.NOTHING)) {
                    return write(entries, found, source);
                }
            }
        }
        return inTurn(entries, () -> write(entries, compare(entries), source));
    }

    /**
     * Writes a single file that is not part of an artifact.
     *
     * @param entry its digest may be {@link ContentPart#UNKNOWN_DIGEST}; the result then has the real one
     */
    public PlacedLayer run(Entry entry, ArtifactSource.Content content) throws IOException, InterruptedException {
        LayerWriter.Written done = early.remove(entry.layer().name());
        if (done != null
                && done.layer().digest().equals(PlacedLayer.digest(entry.layer().part()))) {
            return report(done);
        }
        if (content.isVerified()) {
            return inTurn(List.of(entry), () -> write(entry.layer(), _ -> content));
        }
        // The server would not wait for a turn. A lock of its own only protects the part file.
        try (TargetFolder.Turn _ = lock(UUID.randomUUID().toString())) {
            return write(entry.layer(), _ -> content);
        }
    }

    /** Like {@link #run(Entry, ArtifactSource.Content)} for many files, each of which is opened when its turn comes. Existing ones come first. */
    public List<PlacedLayer> run(List<Map.Entry<Entry, ArtifactSource.Content>> files)
            throws IOException, InterruptedException {
        List<PlacedLayer> placed = new ArrayList<>();
        try (TargetFolder.Turn _ = lock(UUID.randomUUID().toString());
                WriteQueue<LayerWriter.Written> queue = queue(files.size(), placed)) {
            Map<Boolean, List<Map.Entry<Entry, ArtifactSource.Content>>> byExistence = files.stream()
                    .collect(Collectors.partitioningBy(
                            file -> exists(target.path(), file.getKey().layer().name())));
            conflict = "";
            for (Map.Entry<Entry, ArtifactSource.Content> file : byExistence.getOrDefault(true, List.of())) {
                placed.add(write(file.getKey().layer(), _ -> file.getValue()));
                if (placed.getLast().state().isFailure()) {
                    noteConflict(placed.getLast().path());
                }
            }
            boolean isAnyOrder =
                    areIndependent(files.stream().map(Map.Entry::getKey).toList());
            Set<String> originals = new HashSet<>();
            for (Map.Entry<Entry, ArtifactSource.Content> file : byExistence.getOrDefault(false, List.of())) {
                ArtifactLayer layer = unlessConflict(file.getKey().layer());
                boolean isFirstName =
                        layer.original().identity().map(originals::add).orElse(true);
                if (isAnyOrder && isFirstName && writer.needs(layer)) {
                    writer.enqueue(layer, _ -> file.getValue(), progressOf(layer), queue);
                } else {
                    queue.flush();
                    placed.add(write(layer, _ -> file.getValue()));
                }
            }
            queue.flush();
        }
        return placed;
    }

    private interface Step<T> {
        T run() throws IOException, InterruptedException;
    }

    /** Of the commands that write the same layers, one does so. The others wait, and then compare the files at the same time. */
    private <T> T inTurn(List<Entry> entries, Step<T> step) throws IOException, InterruptedException {
        forget();
        if (needsAny(entries)) {
            String key = entries.stream()
                    .map(entry -> entry.layer().part().digest() + entry.layer().name())
                    .collect(Collectors.joining("\n"));
            try (TargetFolder.Turn _ = lock(key)) {
                if (needsAny(entries)) {
                    return step.run();
                }
            }
        }
        return step.run();
    }

    /** Other commands may have changed the folder since the last list. */
    private void forget() {
        writer.digests().clear();
        target.forgetFolders();
    }

    private boolean needsAny(List<Entry> entries) {
        return entries.stream().anyMatch(entry -> writer.needs(entry.layer()));
    }

    /** @param replaceable see {@link LayerWriter#mayReplace} */
    List<PlacedLayer> write(List<Entry> entries, ArtifactSource source, Map<RelativePath, Digest> replaceable)
            throws IOException, InterruptedException {
        writer.mayReplace(replaceable);
        try {
            return write(entries, compare(entries), source);
        } finally {
            writer.mayReplace(Map.of());
        }
    }

    /** See {@link LayerWriter#compare}. It hashes and syncs the existing files that are not recorded. */
    List<Found> compare(List<Entry> entries) throws IOException {
        return Parallel.map(entries, WriteQueue.THREADS, entry -> writer.compare(entry.layer()));
    }

    private List<PlacedLayer> write(List<Entry> entries, List<Found> found, ArtifactSource source)
            throws IOException, InterruptedException {
        List<Entry> needed = new ArrayList<>();
        long missingBytes = 0;
        conflict = "";
        for (int i = 0; i < entries.size(); i++) {
            ArtifactLayer layer = entries.get(i).layer();
            if (found.get(i) == Found.OTHER) {
                noteConflict(layer.name());
            }
            if (isNeeded(layer, found.get(i))) {
                needed.add(entries.get(i));
            }
            if (found.get(i) == Found.NOTHING && layer.form() == ArtifactLayer.Form.FILE) {
                missingBytes += layer.part().sizeBytes();
            }
        }
        checkSpace(missingBytes);
        if (conflict.isEmpty()) {
            adoptTimes(entries, found);
        }
        source.expect(
                needed.stream().flatMap(entry -> entry.contents().stream()).toList());
        progress.begins(entries.size());
        isFull = false;
        boolean isAnyOrder = !needed.isEmpty()
                && (entries.size() >= QUEUED_FILES_MIN
                        || !entries.stream().map(Entry::layer).allMatch(WriteQueue::isSmall))
                && areIndependent(entries);
        boolean fitsInParallel = isAnyOrder && fitsInParallel(needed);
        PackReader packs = new PackReader(source);
        List<PlacedLayer> placed = new ArrayList<>();
        try (WriteQueue<LayerWriter.Written> queue = queue(needed.size(), placed)) {
            for (int i = 0; i < entries.size(); i++) {
                Entry entry = entries.get(i);
                if (found.get(i).hasContent()) {
                    queue.report(writer.same(entry.layer()));
                    continue;
                }
                target.checkLock();
                boolean isFile = entry.layer().form() == ArtifactLayer.Form.FILE;
                boolean isQueued = isAnyOrder
                        && isFile
                        && (fitsInParallel || WriteQueue.isSmall(entry.layer()))
                        && isNeeded(entry.layer(), found.get(i));
                if (isQueued && queue.largeFiles() > 0 && !packs.hasSpaceFor(entry)) {
                    queue.flush();
                }
                ArtifactLayer layer = unlessConflict(entry.layer());
                if (isQueued && !isFull && layer.form() == ArtifactLayer.Form.FILE) {
                    writer.enqueue(layer, packs.download(entry), progressOf(layer), queue);
                } else if (isAnyOrder
                        && !isFull
                        && isFile
                        && !isQueued
                        && (fitsInParallel || WriteQueue.isSmall(layer))) {
                    queue.report(writer.write(layer, packs.download(entry), progressOf(layer)));
                } else {
                    queue.flush();
                    placed.add(write(
                            isFull ? ArtifactLayer.skipped(layer.part(), layer.name(), "the disk is full") : layer,
                            packs.download(entry)));
                }
            }
            queue.flush();
        }
        return placed;
    }

    /** Call it only for a folder that has no other version, whose compiled files may depend on these times. */
    void adoptTimes(List<Entry> entries, List<Found> found) throws IOException {
        List<ArtifactLayer> outdated = IntStream.range(0, entries.size())
                .filter(i -> found.get(i) == Found.OTHER_TIME)
                .mapToObj(i -> entries.get(i).layer())
                .toList();
        var _ = Parallel.map(outdated, WriteQueue.THREADS, layer -> {
            writer.adoptTime(layer);
            return layer;
        });
    }

    private boolean isNeeded(ArtifactLayer layer, Found found) {
        return found == Found.NOTHING || (found == Found.UNDECIDED && writer.replaces(layer));
    }

    private void checkSpace(long bytes) throws IOException {
        try {
            // On the store's file system the files may take no space, and the store frees space as they arrive.
            if (!target.sharesFileSystem(store)) {
                target.checkSpace(bytes);
            }
        } catch (FreeSpace.Exhausted e) {
            throw new IOException(e.getMessage() + ELSEWHERE, e);
        }
    }

    /** Groups are only as large as still keeps all threads busy. */
    private WriteQueue<LayerWriter.Written> queue(int files, List<PlacedLayer> placed) {
        return new WriteQueue<>(
                Math.clamp(files / QUEUED_FILES_MIN, 1, WriteQueue.GROUP_FILES_MAX),
                written -> placed.add(report(written)));
    }

    private void noteConflict(String path) {
        if (conflict.isEmpty()) {
            conflict = path + " may be from another version";
        }
    }

    private ArtifactLayer unlessConflict(ArtifactLayer layer) {
        return conflict.isEmpty() || !writer.needs(layer)
                ? layer
                : ArtifactLayer.skipped(layer.part(), layer.name(), conflict);
    }

    /** False if two files claim one path. The first must then get it. */
    public static boolean areIndependent(List<Entry> entries) {
        Set<RelativePath> files = new HashSet<>();
        Set<RelativePath> folders = new HashSet<>();
        try {
            for (Entry entry : entries) {
                RelativePath path = RelativePath.parse(entry.layer().name());
                if (entry.layer().isSingle() && (path.isTop() || !files.add(path))) {
                    return false;
                }
                if (folders.add(path.parent())) {
                    folders.addAll(path.parent().withParents());
                }
            }
        } catch (IllegalArgumentException e) {
            return false;
        }
        return Collections.disjoint(files, folders);
    }

    private LongConsumer progressOf(ArtifactLayer layer) {
        return bytes -> progress.writes(layer.part(), bytes);
    }

    private PlacedLayer write(ArtifactLayer layer, LayerWriter.Download download) throws InterruptedException {
        return report(writer.write(layer, download, progressOf(layer)));
    }

    private PlacedLayer report(LayerWriter.Written written) {
        isFull |= written.ranOutOfSpace();
        written.conflict().ifPresent(this::noteConflict);
        PlacedLayer ended = written.ranOutOfSpace() ? written.layer().withAdvice(ELSEWHERE) : written.layer();
        progress.ended(ended);
        return ended;
    }

    /** Makes everything that was written or compared so far durable under its name. */
    public void sync() throws IOException {
        target.sync();
    }

    @Override
    public void close() {
        use.writeLock().lock();
        try {
            isClosed = true;
            unlock();
            ownRecord.ifPresent(CopyRecord::close);
            target.close();
        } finally {
            use.writeLock().unlock();
        }
    }
}
