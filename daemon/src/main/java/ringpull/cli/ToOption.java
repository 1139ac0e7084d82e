package ringpull.cli;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Consumer;
import picocli.CommandLine.Option;
import ringpull.artifact.ArtifactCopy;
import ringpull.artifact.PlacedLayer;
import ringpull.artifact.PlacedLayer.State;
import ringpull.manifest.ImagePart;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.StatusReply;

/** Whether {@code ringpull pull} puts the files of an artifact into a folder, too. */
final class ToOption {
    @Option(
            names = "--to",
            paramLabel = "DIR",
            description = "Put the artifact's files into this folder, under the names that the artifact gives them.")
    private Optional<Path> folder = Optional.empty();

    boolean isWanted() {
        return folder.isPresent();
    }

    /**
     * Empty if nobody wants it.
     *
     * @param name of the file, if it is a single one; empty: its digest's digits
     */
    Optional<PullCommand.Placed> copy(
            ControlClient daemon, PullReport report, String name, Consumer<ImagePullEvent.Blob> view)
            throws CommandFailed {
        if (folder.isEmpty()) {
            return Optional.empty();
        }
        StatusReply status = daemon.status();
        try {
            ArtifactCopy copy =
                    new ArtifactCopy(IntoOption.mirror(status), Path.of(status.getStoreDirectory()), folder.get());
            Optional<ImagePart> file = report.file();
            List<PlacedLayer> layers = file.isPresent()
                    ? copy.run(file.get(), name.isEmpty() ? file.get().digest().hex() : name, progress(view))
                    : copy.run(report.image(), report.root(), report.arrived(), progress(view));
            return Optional.of(placed(folder.get(), report.image().isEmpty() ? report.root() : report.image(), layers));
        } catch (InterruptedException e) {
            throw new CommandFailed(
                    ExitCode.FAILED, "interrupted: run the command again for the files that are missing");
        } catch (IOException e) {
            throw new CommandFailed(ExitCode.FAILED, String.valueOf(e.getMessage()));
        }
    }

    /** Shows each layer on its way into the folder as if it were pulled. */
    private static ArtifactCopy.Progress progress(Consumer<ImagePullEvent.Blob> view) {
        return new ArtifactCopy.Progress() {
            @Override
            public void writes(ImagePart layer, long bytes) {
                view.accept(event(layer.digest().toString(), layer.sizeBytes(), ImagePullEvent.State.RUNNING)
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
        return (layer.path().isEmpty() ? "it " : layer.path() + " ") + layer.state() + note;
    }

    static PullCommand.Placed placed(Path folder, String image, List<PlacedLayer> layers) {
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
        long there = layers.stream()
                .filter(layer ->
                        layer.state() != State.SKIPPED && !layer.state().isFailure())
                .count();
        String line = folder + " has " + there + " of " + layers.size() + " layers";
        return new PullCommand.Placed("to", json, Text.printable(line), failure(image, layers));
    }

    private static String failure(String image, List<PlacedLayer> layers) {
        if (layers.stream().allMatch(layer -> layer.state() == State.SKIPPED)) {
            return "no layer of " + image + " has a file name: it is an image for containers, or empty";
        }
        List<PlacedLayer> failed =
                layers.stream().filter(layer -> layer.state().isFailure()).toList();
        return failed.isEmpty()
                ? ""
                : failed.size() + " of " + layers.size() + " layers are not in the folder; the first one: "
                        + Text.printable(words(failed.getFirst()));
    }
}
