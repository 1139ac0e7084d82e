package ringpull.volume.folder;

import com.google.common.hash.Hasher;
import com.google.common.hash.Hashing;
import com.google.common.math.LongMath;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.function.LongConsumer;
import java.util.stream.Stream;
import ringpull.core.files.FileProblem;
import ringpull.core.manifest.ContentPart;
import ringpull.volume.disk.FreeSpace;
import ringpull.volume.disk.TargetFolder;
import ringpull.volume.folder.ExistingFiles.Found;
import ringpull.volume.folder.ExistingFiles.Kind;
import ringpull.volume.folder.FolderPlan.Phase;
import ringpull.volume.folder.FolderPlan.Step;
import ringpull.volume.list.ArtifactLayer;
import ringpull.volume.list.ArtifactLayers.Entry;
import ringpull.volume.list.RelativePath;
import ringpull.volume.record.CopyRecord;
import ringpull.volume.record.FileDigests;

/**
 * Writes lists of entries into a folder, as their content arrives. Every source of {@code pull --to} is such a list. Where the file system
 * can, the files share their blocks with the store until one of the two is changed.
 *
 * <p>A loop that downloads and writes each file is not enough. All ranks of a job may pull into one folder at once, the folder may
 * contain another version of the model, and the copies may compete with the store for one disk. So this class locks the folder, has a
 * {@link FolderPlan} made, and passes its steps to a {@link LayerWriter}.
 *
 * <p>A command that finds a file missing takes a <em>turn</em>: a lock in the folder, whose key is derived from the list of files.
 * Other commands with that list wait for the lock, find nothing missing, release it, and compare the files concurrently. A lock with a
 * random key excludes no other command, and only protects this command's part files.
 *
 * <p>Existing files are compared before missing ones are written. After a difference, the missing files of that list are skipped, so
 * that the folder does not mix two versions. An archive can be compared only while it is unpacked, so the layers before it stay.
 *
 * <p>Plain files go through a {@link WriteQueue}, which writes them in parallel and reports them in order. They are written one by one
 * if two claim the same path. So are large files if space is short, because the store cannot evict a blob during its copy.
 *
 * <p>Used by one thread.
 */
public final class ArtifactCopy implements AutoCloseable {
    private static final String ELSEWHERE = ", or choose another folder with --to";

    /** A shorter list of small files is written and reported file by file. */
    private static final int QUEUED_FILES_MIN = 50;

    private final TargetFolder target;
    private final LayerWriter writer;
    private final ExistingFiles existing;

    /** Empty if there is none, or it belongs to the caller. */
    private final Optional<CopyRecord> ownRecord;

    private final Path store;
    private final Progress progress;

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
        this(open(folder), store, progress, Optional.empty(), true);
    }

    /** For one of several folders that share a record. It closes the folder. */
    ArtifactCopy(TargetFolder target, Path store, Progress progress, Optional<CopyRecord> record) {
        this(target, store, progress, record, false);
    }

    private ArtifactCopy(
            TargetFolder target, Path store, Progress progress, Optional<CopyRecord> record, boolean opensRecord) {
        this.target = target;
        ownRecord = opensRecord ? CopyRecord.open(target) : Optional.empty();
        writer = new LayerWriter(target, record.or(() -> ownRecord));
        existing = writer.existing();
        this.store = store;
        this.progress = progress;
    }

    private static TargetFolder open(Path folder) throws IOException {
        try {
            return TargetFolder.open(folder);
        } catch (IOException e) {
            throw FileProblem.writing(folder, e);
        }
    }

    /** Whether a folder has an entry with a file's name. */
    public static boolean exists(Path folder, String name) {
        return RelativePath.ofEntry(name)
                .filter(path -> Files.exists(folder.resolve(path.toString()), LinkOption.NOFOLLOW_LINKS))
                .isPresent();
    }

    /** See {@link ExistingFiles#mayReuse}. */
    ArtifactCopy reusing(List<Path> folders) {
        existing.mayReuse(folders);
        return this;
    }

    TargetFolder target() {
        return target;
    }

    FileDigests digests() {
        return writer.digests();
    }

    ExistingFiles existing() {
        return existing;
    }

    Progress progress() {
        return progress;
    }

    TargetFolder.Turn lock(String key) throws IOException, InterruptedException {
        TargetFolder.Turn turn = target.lock(key, progress::waits);
        digests().reload();
        return turn;
    }

    /**
     * Returns a result for each entry. Those that exist already are compared, and if possible not downloaded. If one differs, no file is added.
     *
     * @throws IOException if the files cannot fit on the target's file system
     */
    public List<PlacedLayer> run(List<Entry> entries, EntrySource source) throws IOException, InterruptedException {
        digests().clear(); // other commands may have changed the folder since the last list
        target.forgetFolders();
        if (lacksAny(entries)) {
            try (TargetFolder.Turn _ =
                    lock(source.canWait() ? key(entries) : UUID.randomUUID().toString())) {
                if (lacksAny(entries)) {
                    return carryOut(plan(entries, source), source);
                }
            }
        }
        return carryOut(plan(entries, source), source);
    }

    private boolean lacksAny(List<Entry> entries) {
        return entries.stream().anyMatch(entry -> existing.lacks(entry.layer()));
    }

    private static String key(List<Entry> entries) {
        Hasher key = Hashing.murmur3_128().newHasher();
        entries.forEach(entry -> key.putUnencodedChars(entry.layer().part().digest() + entry.name() + "\n"));
        return key.hash().toString();
    }

    FolderPlan plan(List<Entry> entries, EntrySource source) throws IOException {
        return FolderPlan.of(entries, existing, source);
    }

    /** The caller has the lock, unless the plan adds nothing. */
    List<PlacedLayer> carryOut(FolderPlan plan, EntrySource source) throws IOException, InterruptedException {
        try {
            // On the store's file system the files may take no space, and the store frees space as they arrive.
            if (!target.sharesFileSystem(store)) {
                target.checkSpace(sum(plan.sizes(Kind.NOTHING::equals).stream()));
            }
        } catch (FreeSpace.Exhausted e) {
            throw new IOException(e.getMessage() + ELSEWHERE, e);
        }
        progress.begins(plan.steps().size());
        try (Run run = new Run(plan, source)) {
            return run.all();
        } finally {
            digests().flush();
        }
    }

    private static long sum(Stream<Long> sizes) {
        return sizes.reduce(0L, LongMath::saturatedAdd);
    }

    /**
     * Whether the disk has space to write large files in parallel. The store cannot evict a blob while it is being copied.
     *
     * @param sizes the largest first
     */
    boolean fitsInParallel(List<Long> sizes) {
        if (Files.exists(store) && !target.sharesFileSystem(store)) { // an ordinary user cannot see the store
            return true;
        }
        try {
            target.checkSpace(sum(Stream.concat(sizes.stream(), sizes.stream().limit(WriteQueue.THREADS))));
            return true;
        } catch (FreeSpace.Exhausted e) {
            return false;
        }
    }

    /** Carries out one plan. */
    private final class Run implements AutoCloseable {
        private final FolderPlan plan;
        private final EntrySource source;
        private final PlacedLayer[] placed;
        private final boolean mayOverlap;
        private final boolean isAnyOrder;
        private final boolean fitsInParallel;
        private final WriteQueue<LayerWriter.Written> queue;

        /** The steps that are not reported yet, and the results of the first of them. */
        private final Deque<Step> started = new ArrayDeque<>();

        private final Deque<LayerWriter.Written> ended = new ArrayDeque<>();

        /** The first existing file that is in the way. */
        private Optional<String> conflict;

        private boolean isFull;

        Run(FolderPlan plan, EntrySource source) {
            this.plan = plan;
            this.source = source;
            List<Long> sizes = plan.sizes(Kind::needsDownload);
            placed = new PlacedLayer[plan.steps().size()];
            conflict = plan.conflict();
            mayOverlap = plan.mayOverlap();
            isAnyOrder = plan.isIndependent()
                    && (placed.length >= QUEUED_FILES_MIN
                            || (placed.length > 1 && !sizes.isEmpty() && sizes.getFirst() > WriteQueue.FILE_BYTES_MAX));
            fitsInParallel = isAnyOrder && fitsInParallel(sizes);
            // Groups are only as large as still keeps all threads busy.
            queue = new WriteQueue<>(
                    Math.clamp(sizes.size() / (2 * WriteQueue.THREADS), 1, WriteQueue.GROUP_FILES_MAX), ended::add);
        }

        List<PlacedLayer> all() throws IOException, InterruptedException {
            run(Phase.COMPARE);
            boolean changes = conflict.isEmpty() && !plan.isComplete();
            if (changes && Bytecode.removeFor(target, plan.changes(), plan.bytecode(Kind::hasContent)::contains)) {
                target.sync(); // before the new sources can reach the disk
            }
            run(Phase.WRITE);
            run(Phase.LINK);
            if (changes) { // a running program may have compiled an old source meanwhile
                var _ = Bytecode.removeFor(target, plan.changes(), plan.bytecode(_ -> true)::contains);
            }
            return List.of(placed);
        }

        private void run(Phase phase) throws IOException, InterruptedException {
            List<Step> steps = plan.in(phase);
            if (phase != Phase.LINK && conflict.isEmpty() && !steps.isEmpty()) {
                source.expect(steps.stream()
                        .filter(step -> step.kind().needsDownload())
                        .map(Step::entry)
                        .toList());
            }
            for (Step step : steps) {
                start(step);
                report();
            }
            flush();
        }

        private void start(Step planned) throws IOException, InterruptedException {
            ArtifactLayer layer = planned.layer();
            boolean isSmall = WriteQueue.isSmall(layer);
            boolean isQueued =
                    isAnyOrder && layer.isSingle() && (fitsInParallel || isSmall) && planned.phase() != Phase.LINK;
            if (planned.kind() != Kind.SAME
                    && (!isQueued
                            || (planned.kind().needsDownload()
                                    && queue.largeFiles() > 0
                                    && !source.hasSpaceFor(planned.entry())))) {
                flush();
            }
            // Only a small file is not worth a second look: if it has appeared meanwhile, it is compared when its copy
            // gets its name.
            Step step = planned.kind() == Kind.SAME || (isQueued && isSmall && !mayOverlap)
                    ? planned
                    : FolderPlan.again(planned, existing, source);
            if (!isQueued && step.kind().needsDownload()) {
                target.checkLock();
            }
            started.add(step);
            LayerWriter.Download download = blob -> source.get(step.entry(), blob);
            LongConsumer written = bytes -> progress.writes(layer.part(), bytes);
            Optional<String> skipped = reasonToSkip(step);
            // Another version's compiled files may depend on the times.
            Found found = step.kind() == Kind.OTHER_TIME && conflict.isPresent()
                    ? new Found(Kind.SAME, step.found().digest())
                    : step.found();
            if (skipped.isPresent()) {
                queue.report(LayerWriter.Written.of(
                        PlacedLayer.skipped(ArtifactLayer.skipped(layer.part(), layer.name(), skipped.get()))));
            } else if (isQueued && layer.form() == ArtifactLayer.Form.FILE) {
                writer.enqueue(step.layer(), found, download, written, queue);
            } else {
                queue.report(writer.write(step.layer(), found, download, written));
            }
        }

        private Optional<String> reasonToSkip(Step step) {
            if (!step.kind().needsDownload() && step.kind() != Kind.LINKABLE) {
                return Optional.empty();
            }
            return isFull
                    ? Optional.of("the disk is full")
                    : conflict.map(path -> path + " may be from another version");
        }

        private void flush() throws IOException, InterruptedException {
            queue.flush();
            report();
        }

        private void report() throws IOException {
            while (!ended.isEmpty()) {
                LayerWriter.Written written = ended.remove();
                Step step = started.remove();
                PlacedLayer result = written.ranOutOfSpace() ? written.layer().withAdvice(ELSEWHERE) : written.layer();
                isFull |= written.ranOutOfSpace();
                if (conflict.isEmpty()) {
                    conflict = step.phase() == Phase.COMPARE && result.state().isFailure()
                            ? Optional.of(result.path())
                            : written.conflict();
                }
                placed[step.index()] = result;
                progress.ended(result);
                source.ended(step.entry(), result);
            }
        }

        @Override
        public void close() {
            queue.close();
        }
    }

    /** Makes everything that was written or compared so far durable under its name. */
    public void sync() throws IOException {
        target.sync();
    }

    @Override
    public void close() {
        ownRecord.ifPresent(CopyRecord::close);
        target.close();
    }
}
