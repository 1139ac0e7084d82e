package ringpull.volume.pull;

import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.api.client.PullStream;
import ringpull.core.files.FileProblem;
import ringpull.v1.ImagePullEvent;
import ringpull.volume.folder.ArtifactCopy;
import ringpull.volume.folder.PlacedLayer;

/**
 * Writes all names of one {@code pull --to}. Each name that the daemon resolves is one list for an {@link ArtifactCopy}, and the files of all
 * buckets and shares together are another. The folder is opened for the first list, so a refused name leaves none, and it stays open across restarts of the daemon. Used by one thread.
 */
public abstract sealed class FolderWriter implements AutoCloseable permits AtomicWriter, InPlaceWriter {
    final Path folder;
    final Listing all;
    final ArtifactCopy.Progress progress;

    /** The folder's version of each published name, before that name was resolved. */
    private final Map<PullTarget, String> versionsBefore = new HashMap<>();

    /** It belongs to one connection to the daemon. */
    private @Nullable DaemonLayers layers;

    FolderWriter(Path folder, Listing all, ArtifactCopy.Progress progress) {
        this.folder = folder;
        this.all = all;
        this.progress = progress;
    }

    /** Fails if the folder cannot take these names. Changes nothing. */
    public abstract void check() throws CommandFailed;

    /** See {@link FolderRecord#version}. */
    abstract Optional<String> version(String name);

    /** Writes the files of buckets and shares. */
    abstract void place(ListedFiles files, Path store) throws IOException, InterruptedException;

    /** See {@link #write}. */
    abstract Optional<List<PlacedLayer>> place(ControlClient daemon, FolderPull pull)
            throws IOException, InterruptedException;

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
            Optional<List<PlacedLayer>> placed = place(daemon, new FolderPull(report, unstored, target, source));
            if (placed.isEmpty()) {
                versionsBefore.remove(target);
            } else if (placed.get().stream().anyMatch(layer -> layer.state() == PlacedLayer.State.FAILED)) {
                daemon.checkRunning();
            }
            return placed;
        });
    }

    /**
     * Writes files of buckets and shares.
     *
     * @param isDirect selects those that the command reads itself
     * @param daemon may be empty if that is all of them
     */
    public final void write(
            Optional<ControlClient> daemon,
            List<PullTarget> files,
            Predicate<PullTarget> isDirect,
            ListedProgress listener)
            throws CommandFailed {
        var _ = attempt(() -> {
            if (daemon.isEmpty()) {
                place(new ListedFiles(files, isDirect, Optional.empty(), listener), Path.of("/dev/null"));
                return files;
            }
            DaemonLayers source = connect(daemon.get());
            try (ListedDownloads downloads = new ListedDownloads(daemon.get(), source, listener)) {
                place(new ListedFiles(files, isDirect, Optional.of(downloads), listener), source.store());
            }
            return files;
        });
    }

    private DaemonLayers connect(ControlClient daemon) throws IOException {
        if (layers == null) {
            layers = new DaemonLayers(daemon);
        }
        return layers;
    }

    static boolean isComplete(List<PlacedLayer> placed) {
        return !placed.isEmpty()
                && placed.stream().noneMatch(layer -> layer.state().isFailure());
    }

    /** Adds the links and the empty folders, and makes the listed files durable. One sync serves all of them. */
    final void finish(ArtifactCopy copy) throws IOException {
        all.others().addTo(copy);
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
        }
    }

    @Override
    public abstract void close();
}
