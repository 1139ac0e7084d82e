package ringpull.volume.pull;

import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.api.client.PullStream;
import ringpull.core.files.FileProblem;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.ResolveRequest;
import ringpull.volume.folder.ArtifactCopy;
import ringpull.volume.folder.PlacedLayer;

/**
 * Writes all names of one {@code pull --to}. A target arrives in one of three ways: the folder has it already ({@link #reuse}), the
 * command reads it from a share ({@link #copyDirectly}), or the daemon downloads it ({@link #write}). The folder is opened for the first
 * of these, so a refused name leaves none, and it stays open across restarts of the daemon. Used by one thread.
 */
public abstract sealed class FolderWriter implements AutoCloseable permits AtomicWriter, InPlaceWriter {
    final Path folder;
    final Listing all;
    final ArtifactCopy.Progress progress;

    /** The folder's version of each published name, before that name was resolved. */
    private final Map<PullTarget, String> versionsBefore = new HashMap<>();

    /** These belong to one connection to the daemon. */
    private @Nullable DaemonLayers layers;

    private @Nullable ListedCopies listed;

    FolderWriter(Path folder, Listing all, ArtifactCopy.Progress progress) {
        this.folder = folder;
        this.all = all;
        this.progress = progress;
    }

    /** Fails if the folder cannot take these names. Changes nothing. */
    public abstract void check() throws CommandFailed;

    /** See {@link FolderRecord#version}. */
    abstract Optional<String> version(String name);

    /** Takes the lock before any file is read, so that the ranks of a job share one read whatever the store keeps. */
    abstract ArtifactCopy openForListed(Path store, ListedEntries files) throws IOException, InterruptedException;

    /** See {@link #write}. */
    abstract Optional<List<PlacedLayer>> place(ControlClient daemon, FolderPull pull)
            throws IOException, InterruptedException;

    /** Notes that this many more targets are complete. */
    abstract void copied(int targets) throws IOException;

    /** Follows the last target, even if some have failed. */
    public void end() throws CommandFailed {}

    /** Whether the target is a single file that the folder has already, so that its pull only compares it. */
    public boolean has(PullTarget file) {
        return false;
    }

    /** The end of the message if the command stops now; may be empty. Thread-safe. */
    public String warning() {
        return "";
    }

    /** Called before a target is resolved, and again after a restart of the daemon. */
    public final void begin(PullTarget target) {
        if (target.isPublished() && !target.name().contains("@")) {
            versionsBefore.computeIfAbsent(
                    target, _ -> version(target.reference().text()).orElse(""));
        }
    }

    /** Whether another command has written another version since this one began with the target. */
    final boolean isOutdated(FolderPull pull) {
        String before = versionsBefore.get(pull.target());
        return before != null
                && version(pull.target().reference().text())
                        .filter(now ->
                                !now.isEmpty() && !now.equals(pull.report().root()) && !now.equals(before))
                        .isPresent();
    }

    /** Called before the download of a listed file. Returns true if it needs none. */
    public final boolean reuse(
            ControlClient daemon,
            PullTarget file,
            ResolveRequest request,
            FilesAhead ahead,
            Consumer<ImagePullEvent> events)
            throws CommandFailed {
        return attempt(() -> {
            if (listed == null) {
                if (all.targets().size() == 1 && ListedPath.of(file).isPresent()) {
                    var _ = file.resolve(daemon, request, _ -> {}); // a refusal must leave no folder
                }
                DaemonLayers source = connect(daemon);
                ListedEntries entries = ListedEntries.ofDaemon(
                        all.targets(), !request.getDigest().isEmpty());
                listed = new ListedCopies(all.targets(), entries, openForListed(source.store(), entries), source);
            }
            ahead.passTo(listed);
            return !ahead.hasStarted() && listed.reuse(daemon, file, request, events);
        });
    }

    /**
     * Downloads the rest of what a pull has begun, and writes it.
     *
     * @param unstored present if the daemon is about to send a single file
     * @param events receives the progress of further downloads
     * @return empty if the target must be resolved again, because another command has written a version that may be newer
     */
    public final Optional<List<PlacedLayer>> write(
            ControlClient daemon,
            PullTarget target,
            PullReport report,
            Optional<PullStream> unstored,
            Consumer<ImagePullEvent> events)
            throws CommandFailed {
        return attempt(() -> {
            DaemonLayers source = connect(daemon);
            source.begin(report, events);
            Optional<List<PlacedLayer>> placed = place(
                    daemon,
                    new FolderPull(
                            report,
                            unstored,
                            target,
                            source,
                            Optional.ofNullable(listed).map(ListedCopies::entries)));
            if (placed.isEmpty()) {
                versionsBefore.remove(target);
            } else if (placed.get().stream().anyMatch(layer -> layer.state() == PlacedLayer.State.FAILED)) {
                daemon.checkRunning();
            }
            return placed;
        });
    }

    /** Copies files of a shared file system without the daemon. */
    public final List<PlacedLayer> copyDirectly(List<PullTarget> files, Path store) throws CommandFailed {
        return attempt(() -> {
            ListedEntries entries = ListedEntries.direct(all.targets());
            List<PlacedLayer> placed = openForListed(store, entries)
                    .run(files.stream()
                            .map(file -> Map.entry(
                                    entries.of(file),
                                    ListedPath.of(file).orElseThrow().content()))
                            .toList());
            if (isComplete(placed)) {
                copied(files.size());
            }
            return placed;
        });
    }

    private DaemonLayers connect(ControlClient daemon) throws IOException {
        if (layers == null) {
            layers = new DaemonLayers(daemon);
        }
        return layers;
    }

    final boolean areAllListed() {
        return all.targets().stream().allMatch(file -> file.listed().isPresent());
    }

    static boolean isComplete(List<PlacedLayer> placed) {
        return !placed.isEmpty()
                && placed.stream().noneMatch(layer -> layer.state().isFailure());
    }

    /** Adds the links and the empty folders, and makes the listed files durable. One sync serves all of them. */
    final void finish(ArtifactCopy copy) throws IOException {
        all.others().addTo(copy);
        copy.unlock();
        copy.sync();
    }

    private interface Step<T> {
        T run() throws IOException, InterruptedException;
    }

    private <T> T attempt(Step<T> step) throws CommandFailed {
        try {
            return step.run();
        } catch (InterruptedException e) {
            throw new CommandFailed(
                    ExitCode.FAILED, "interrupted: run the command again for the files that are missing" + warning());
        } catch (IOException e) {
            throw failed(e);
        }
    }

    final CommandFailed failed(IOException failure) {
        if (failure instanceof CommandFailed failed) {
            return failed.with(warning());
        }
        IOException explained = failure instanceof FileSystemException ? FileProblem.writing(folder, failure) : failure;
        return new CommandFailed(ExitCode.FAILED, explained.getMessage() + warning());
    }

    /** Ends the use of one connection to the daemon. The folder stays open, and a staged version stays locked. */
    public final void disconnect() {
        if (layers != null) {
            layers.close();
            layers = null;
            listed = null;
        }
    }

    @Override
    public abstract void close();
}
