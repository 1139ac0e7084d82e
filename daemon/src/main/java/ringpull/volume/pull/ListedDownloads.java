package ringpull.volume.pull;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.PullStream;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ContentPart;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.ResolveRequest;
import ringpull.volume.folder.PlacedLayer;
import ringpull.volume.list.ArtifactSource;
import ringpull.volume.list.ArtifactSource.Content;

/**
 * Gets the files of buckets and shares from the daemon for {@code pull --to}. Each is pinned only until it has been written. Used by one
 * thread, but other threads may call {@link #mayRead}, and read and close the stored files.
 */
final class ListedDownloads implements AutoCloseable {
    private final ControlClient daemon;
    private final DaemonLayers layers;
    private final ListedProgress progress;
    private final IdentityHashMap<PullTarget, PullReport> reports = new IdentityHashMap<>();
    private final IdentityHashMap<PullTarget, CommandFailed> failures = new IdentityHashMap<>();
    private final Map<PullTarget, Boolean> readable = Collections.synchronizedMap(new IdentityHashMap<>());

    /** The expected files, with their positions. */
    private final IdentityHashMap<PullTarget, Integer> expected = new IdentityHashMap<>();

    /** The files that are written and still pinned, and what frees the space of each. This guards both. */
    private final List<Digest> written = new ArrayList<>();

    private final List<Runnable> releases = new ArrayList<>();
    private Optional<FilesAhead> ahead = Optional.empty();
    private int position;

    ListedDownloads(ControlClient daemon, DaemonLayers layers, ListedProgress progress) {
        this.daemon = daemon;
        this.layers = layers;
        this.progress = progress;
    }

    void expect(List<PullTarget> files) throws CommandFailed {
        close();
        expected.clear();
        files.forEach(file -> expected.put(file, expected.size()));
        position = -1;
        ahead = Optional.of(FilesAhead.of(
                daemon,
                files,
                true,
                ResolveRequest.newBuilder().setWillRead(true).build()));
    }

    /** Makes a file the current one. Empty if it was not expected. */
    private Optional<FilesAhead> advanceTo(PullTarget file) {
        int wanted = expected.getOrDefault(file, Integer.MIN_VALUE);
        for (; position < wanted; position++) {
            ahead.orElseThrow().advance();
        }
        return ahead.filter(_ -> position == wanted);
    }

    boolean hasSpaceFor(PullTarget file) {
        return advanceTo(file).filter(FilesAhead::hasSpace).isPresent();
    }

    /** After a refusal it returns false, and the download reports the cause. */
    boolean mayRead(PullTarget file) {
        Boolean known = readable.get(file);
        if (known == null) {
            try {
                known = file.listed()
                        .orElseThrow()
                        .mayRead(() -> file.resolve(daemon, progress.options(file), _ -> {}));
            } catch (IOException e) {
                known = false;
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                known = false;
            }
            readable.put(file, known);
        }
        return known;
    }

    Content get(PullTarget file) throws CommandFailed {
        PullReport report = new PullReport();
        reports.put(file, report);
        Optional<PullStream> sent;
        try {
            sent = download(file, event -> {
                report.add(event);
                progress.downloads(event);
            });
        } catch (CommandFailed e) {
            failures.put(file, e);
            throw e;
        }
        report.checkArrived();
        return sent.isPresent() ? DaemonLayers.unstored(sent.get(), report.singleFile()) : stored(report);
    }

    /** Returns the call if the daemon is about to send the file in it, because the store has no space. */
    private Optional<PullStream> download(PullTarget file, Consumer<ImagePullEvent> events) throws CommandFailed {
        if (!hasSpaceFor(file)) {
            unpinWritten();
        }
        Optional<FilesAhead> current = advanceTo(file);
        if (current.isPresent() && current.get().await(events)) {
            return Optional.empty();
        }
        unpinWritten();
        PullStream call = file.fetch(daemon, file.resolve(daemon, progress.options(file), events), true, events);
        if (call.await().isPresent()) {
            return Optional.of(call);
        }
        call.close();
        return Optional.empty();
    }

    private Content stored(PullReport report) {
        ContentPart blob = report.singleFile();
        Runnable release = ahead.map(files -> files.hold(blob.sizeBytes())).orElse(() -> {});
        return layers.stored(
                new ArtifactSource.Layer(Source.RING_ONLY, blob),
                report.privateFile(),
                false,
                () -> written(blob, release));
    }

    /** Small files share one call that unpins them. */
    private void written(ContentPart blob, Runnable release) {
        synchronized (written) {
            written.add(blob.digest());
            releases.add(release);
            if (written.size() >= ObjectBatches.OBJECTS_MAX || blob.sizeBytes() > Chunk.SIZE_BYTES) {
                unpinWritten();
            }
        }
    }

    private void unpinWritten() {
        synchronized (written) {
            if (!written.isEmpty()) {
                daemon.unpin(written);
                releases.forEach(Runnable::run);
                written.clear();
                releases.clear();
            }
        }
    }

    void ended(PullTarget file, PlacedLayer placed) throws CommandFailed {
        PullReport report = Objects.requireNonNullElseGet(reports.remove(file), PullReport::new);
        Optional<CommandFailed> failure = Optional.ofNullable(failures.remove(file));
        if (placed.state() == PlacedLayer.State.FAILED) {
            daemon.checkRunning();
        }
        if (report.contents().getFilesCount() == 0 && !placed.state().isFailure()) {
            ImagePullEvent.Blob present = ImagePullEvent.Blob.newBuilder()
                    .setDigest(placed.digest())
                    .setSizeBytes(placed.sizeBytes())
                    .setRole(ContentPart.Role.LAYER.toString())
                    .setState(ImagePullEvent.State.HERE)
                    .build();
            for (ImagePullEvent event : PullReport.eventsOfFile(present, "")) {
                report.add(event);
                progress.downloads(event);
            }
        } else if (report.root().isEmpty() && !placed.state().isFailure()) {
            report.learned(placed.digest());
        }
        progress.ended(file, report, placed, failure);
    }

    @Override
    public void close() {
        ahead.ifPresent(FilesAhead::close);
        unpinWritten();
    }
}
