package ringpull.cli;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;
import ringpull.cli.artifact.ArtifactCopy;
import ringpull.cli.artifact.ArtifactSource;
import ringpull.cli.artifact.PlacedLayer;
import ringpull.cli.artifact.PlacedLayer.State;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ImagePart;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.StatusReply;
import ringpull.v1.WrittenFiles;
import ringpull.v1.WrittenRequest;

/** The option {@code --to} of {@code ringpull pull}, which writes an artifact's files into a folder. */
final class ToOption implements AutoCloseable {
    private static final int FAILURES_NAMED_MAX = 20;

    @Option(
            names = "--to",
            paramLabel = "DIR",
            description = "Put the files of the model, artifact or URL into this folder, under their own names.")
    private Optional<Path> folder = Optional.empty();

    /** Both are opened when the first name needs them, and serve all names of the command. */
    private @Nullable ArtifactCopy copy;

    private @Nullable DaemonLayers layers;

    private volatile boolean isMixed;

    /** A file that bypasses the store, and the call in which its bytes follow. */
    record Sent(ImagePullEvent.Unstored file, PullStream call) {}

    Optional<Path> folder() {
        return folder;
    }

    boolean isWanted() {
        return folder.isPresent();
    }

    /** The end of the message if the command stops now. Empty unless one version is replacing another. Thread-safe. */
    String warning() {
        return isMixed
                ? ". " + folder.orElseThrow()
                        + " may now be a mix of two versions: do not load it until this command has succeeded"
                : "";
    }

    /**
     * Downloads the rest of what a pull has begun, and writes it into the folder.
     *
     * @param unstored present if the daemon is about to send a single file
     * @param name of the file, if it is a single one; empty: its digest's digits
     * @param events receives the progress of further downloads
     * @param view receives the progress of the writing
     */
    PullCommand.Placed copy(
            ControlClient daemon,
            Optional<Sent> unstored,
            PullReport report,
            String name,
            Consumer<ImagePullEvent> events,
            Consumer<ImagePullEvent.Blob> view)
            throws CommandFailed {
        isMixed = false;
        try {
            if (copy == null || layers == null) {
                StatusReply status = daemon.status();
                layers = new DaemonLayers(daemon, IntoOption.mirror(status), Path.of(status.getStoreDirectory()));
                copy = new ArtifactCopy(folder.orElseThrow());
            }
            layers.begin(report, events);
            if (!report.modelFiles().isEmpty()) {
                return placed(daemon, report, copy.run(modelFiles(report), layers, layers.store(), progress(view)));
            }
            if (report.image().startsWith(ImageName.RING)) {
                return update(daemon, report, copy, layers, view);
            }
            Optional<ImagePart> file = unstored.map(sent -> file(sent.file)).or(report::file);
            if (file.isEmpty()) {
                List<PlacedLayer> placed =
                        copy.run(DaemonLayers.artifact(report), layers, layers.store(), progress(view));
                return placed(daemon, report, placed);
            }
            Digest digest = file.get().digest();
            if (name.isEmpty() && digest.equals(ImagePart.UNKNOWN_DIGEST)) {
                throw new IOException(
                        "the URL has no file name, and the file does not fit into the store: use --sha256");
            }
            try (ArtifactSource.Content content = unstored.isPresent()
                    ? DaemonLayers.unstored(unstored.get().call)
                    : layers.stored(new ArtifactSource.Layer(Source.RING_ONLY, file.get()))) {
                PlacedLayer placed =
                        copy.run(file.get(), name.isEmpty() ? digest.hex() : name, content, progress(view));
                if (digest.equals(ImagePart.UNKNOWN_DIGEST)) {
                    report.learned(placed.digest());
                }
                return placed(daemon, report, List.of(placed));
            }
        } catch (InterruptedException e) {
            throw new CommandFailed(
                    ExitCode.FAILED, "interrupted: run the command again for the files that are missing" + warning());
        } catch (CommandFailed e) {
            throw isMixed ? new CommandFailed(e.exitCode(), e.getMessage() + warning()) : e;
        } catch (IOException e) {
            throw new CommandFailed(ExitCode.FAILED, e.getMessage() + warning());
        }
    }

    /** Writes a version of a published name over the versions that this node has written before. */
    private PullCommand.Placed update(
            ControlClient daemon,
            PullReport report,
            ArtifactCopy into,
            DaemonLayers from,
            Consumer<ImagePullEvent.Blob> view)
            throws IOException, InterruptedException {
        String name = ImageName.parse(report.image()).recordedName();
        WrittenRequest request = WrittenRequest.newBuilder()
                .setName(name)
                .setRoot(report.root())
                .setReplacedRoot(FolderVersion.read(folder.orElseThrow(), name).orElse(""))
                .build();
        Map<String, Set<Digest>> earlier = new HashMap<>();
        for (WrittenFiles.File file : daemon.written(request).getFilesList()) {
            earlier.computeIfAbsent(file.getPath(), _ -> new HashSet<>()).add(Digest.parse(file.getDigest()));
        }
        Path path = folder.orElseThrow();
        Runnable begins = () -> {
            isMixed = !request.getReplacedRoot().equals(report.root())
                    && earlier.keySet().stream().anyMatch(file -> new File(path.toFile(), file).exists());
            FolderVersion.write(path, name, ""); // a folder with some files of each version has neither
        };
        PullCommand.Placed placed = placed(
                daemon,
                report,
                into.update(DaemonLayers.artifact(report), earlier, from, from.store(), progress(view), begins));
        if (!placed.failure().isEmpty()) {
            return new PullCommand.Placed(placed.key(), placed.json(), placed.line(), placed.failure() + warning());
        }
        FolderVersion.write(path, name, report.root());
        isMixed = false;
        return placed;
    }

    private static List<ArtifactCopy.NamedFile> modelFiles(PullReport report) throws IOException {
        if (report.availableBytes().isEmpty()) {
            throw new IOException("the running daemon is of an earlier version, which cannot write models: restart it");
        }
        return report.modelFiles().stream()
                .map(file -> new ArtifactCopy.NamedFile(
                        file.getNote(), ImagePart.file(Digest.parse(file.getDigest()), file.getSizeBytes())))
                .toList();
    }

    private static ImagePart file(ImagePullEvent.Unstored file) {
        return ImagePart.file(Digest.tryParse(file.getDigest()).orElse(ImagePart.UNKNOWN_DIGEST), file.getSizeBytes());
    }

    @Override
    public void close() {
        if (layers != null) {
            layers.close();
        }
        if (copy != null) {
            copy.close();
        }
    }

    /** Reports the writing of each layer as pull events. */
    private static ArtifactCopy.Progress progress(Consumer<ImagePullEvent.Blob> view) {
        return new ArtifactCopy.Progress() {
            @Override
            public void writes(ImagePart layer, long bytes) {
                view.accept(event(PlacedLayer.digest(layer), layer.sizeBytes(), ImagePullEvent.State.RUNNING)
                        .setReceivedBytes(bytes)
                        .build());
            }

            @Override
            public void ended(PlacedLayer layer) {
                ImagePullEvent.State state = switch (layer.state()) {
                    case SHARED, COPIED, UNPACKED -> ImagePullEvent.State.DONE;
                    case SAME -> ImagePullEvent.State.HERE;
                    case SKIPPED -> ImagePullEvent.State.SKIPPED;
                    case DIFFERS, FAILED -> ImagePullEvent.State.FAILED;
                };
                view.accept(event(layer.digest(), layer.sizeBytes(), state)
                        .setNote(words(layer))
                        .build());
            }
        };
    }

    private static ImagePullEvent.Blob.Builder event(String digest, long sizeBytes, ImagePullEvent.State state) {
        return ImagePullEvent.Blob.newBuilder()
                .setDigest(digest)
                .setRole("file")
                .setSizeBytes(sizeBytes)
                .setState(state);
    }

    private static String words(PlacedLayer layer) {
        String note = layer.note().isEmpty() ? "" : ": " + layer.note();
        return (layer.path().isEmpty() ? "the layer " + layer.digest() + " " : layer.path() + " ")
                + layer.state()
                + note;
    }

    private PullCommand.Placed placed(ControlClient daemon, PullReport report, List<PlacedLayer> placed)
            throws CommandFailed {
        if (placed.stream().anyMatch(layer -> layer.state() == State.FAILED)) {
            var _ = daemon.status(); // A daemon that has stopped has its own exit code, and ends the command.
        }
        return placed(folder.orElseThrow(), report, placed);
    }

    private static PullCommand.Placed placed(Path folder, PullReport report, List<PlacedLayer> layers) {
        boolean isModel = !report.modelFiles().isEmpty();
        ObjectNode json = Json.object().put("directory", folder.toString());
        ArrayNode files = json.putArray("files");
        for (PlacedLayer layer : layers) {
            files.addObject()
                    .put("path", layer.path())
                    .put("digest", layer.digest())
                    .put("size_bytes", layer.sizeBytes())
                    .put("state", layer.state().name().toLowerCase(Locale.ROOT))
                    .put("note", layer.note());
        }
        long there = layers.stream().filter(layer -> !layer.state().isFailure()).count();
        String line = folder + " has " + there + " of " + layers.size() + (isModel ? " files" : " files and archives");
        String image = report.image().isEmpty() ? report.root() : report.image();
        return new PullCommand.Placed("to", json, line, failure(image, isModel ? "files" : "layers", layers));
    }

    private static String failure(String image, String noun, List<PlacedLayer> layers) {
        if (layers.stream().allMatch(layer -> layer.note().startsWith(PlacedLayer.NAMELESS))) {
            return "no layer of " + image + " has a file name: it is an image for containers, or empty";
        }
        List<PlacedLayer> failed =
                layers.stream().filter(layer -> layer.state().isFailure()).toList();
        return failed.isEmpty()
                ? ""
                : failed.size() + " of " + layers.size() + " " + noun + " are not in the folder: "
                        + failed.stream()
                                .limit(FAILURES_NAMED_MAX)
                                .map(ToOption::words)
                                .collect(Collectors.joining("; "))
                        + (failed.size() > FAILURES_NAMED_MAX ? "; the output lists the others" : "");
    }
}
