package ringpull.cli.pull;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.stream.Collectors;
import ringpull.cli.common.Json;
import ringpull.core.manifest.ContentPart;
import ringpull.v1.ImagePullEvent;
import ringpull.volume.folder.ArtifactCopy;
import ringpull.volume.folder.PlacedLayer;
import ringpull.volume.pull.PullReport;

/** Reports the progress and the result of {@code pull --to}. */
final class PlacedView implements ArtifactCopy.Progress {
    private static final int FAILURES_NAMED_MAX = 20;

    private final Path folder;
    private final PrintWriter err;

    /** The JSON of a large tree takes more memory than its list. */
    private final boolean wantsJson;

    private Consumer<ImagePullEvent.Blob> view = _ -> {};
    private IntConsumer total = _ -> {};

    PlacedView(Path folder, PrintWriter err, boolean wantsJson) {
        this.wantsJson = wantsJson;
        this.folder = folder;
        this.err = err;
    }

    /**
     * @param next receives the writing of the next name's layers, as pull events
     * @param layers receives their number first
     */
    void showIn(Consumer<ImagePullEvent.Blob> next, IntConsumer layers) {
        view = next;
        total = layers;
    }

    @Override
    public void begins(int layers) {
        total.accept(layers);
    }

    @Override
    public void note(String text) {
        err.println("ringpull: " + text);
        err.flush();
    }

    @Override
    public void waits() {
        note("waiting for another pull into " + folder);
    }

    @Override
    public void writes(ContentPart layer, long bytes) {
        view.accept(event(PlacedLayer.digest(layer), layer.sizeBytes(), ImagePullEvent.State.RUNNING)
                .setReceivedBytes(bytes)
                .build());
    }

    @Override
    public void ended(PlacedLayer layer) {
        view.accept(event(layer));
    }

    static ImagePullEvent.Blob event(PlacedLayer layer) {
        ImagePullEvent.State state = switch (layer.state()) {
            case SHARED, COPIED, UNPACKED -> ImagePullEvent.State.DONE;
            case SAME -> ImagePullEvent.State.HERE;
            case SKIPPED -> ImagePullEvent.State.SKIPPED;
            case DIFFERS, FAILED -> ImagePullEvent.State.FAILED;
        };
        return event(layer.digest(), layer.sizeBytes(), state)
                .setNote(describe(layer))
                .build();
    }

    private static ImagePullEvent.Blob.Builder event(String digest, long sizeBytes, ImagePullEvent.State state) {
        return ImagePullEvent.Blob.newBuilder()
                .setDigest(digest)
                .setRole("file")
                .setSizeBytes(sizeBytes)
                .setState(state);
    }

    private static String describe(PlacedLayer layer) {
        String note = layer.note().isEmpty() ? "" : ": " + layer.note();
        return (layer.path().isEmpty() ? "the layer " + layer.digest() + " " : layer.path() + " ")
                + layer.state()
                + note;
    }

    Path folder() {
        return folder;
    }

    PullCommand.Placed placed(PullReport report, List<PlacedLayer> layers) {
        return placed(report.image().isEmpty() ? report.root() : report.image(), report.isList(), layers);
    }

    PullCommand.Placed placed(String image, boolean isModel, List<PlacedLayer> layers) {
        ObjectNode json = Json.object().put("directory", folder.toString());
        ArrayNode files = json.putArray("files");
        for (PlacedLayer layer : wantsJson ? layers : List.<PlacedLayer>of()) {
            files.addObject()
                    .put("path", layer.path())
                    .put("digest", layer.digest())
                    .put("size_bytes", layer.sizeBytes())
                    .put("state", layer.state().name().toLowerCase(Locale.ROOT))
                    .put("note", layer.note());
        }
        long there = layers.stream().filter(layer -> !layer.state().isFailure()).count();
        String line = folder + " has " + there + " of " + layers.size() + (isModel ? " files" : " files and archives");
        return new PullCommand.Placed("to", json, line, failure(image, isModel ? "files" : "layers", layers));
    }

    private static String failure(String image, String noun, List<PlacedLayer> layers) {
        if (layers.stream().allMatch(PlacedLayer::isNameless)) {
            return "no layer of " + image + " has a file name, and it is not an image for containers";
        }
        List<PlacedLayer> failed =
                layers.stream().filter(layer -> layer.state().isFailure()).toList();
        return failed.isEmpty()
                ? ""
                : failed.size() + " of " + layers.size() + " " + noun + " are not in the folder: "
                        + failed.stream()
                                .limit(FAILURES_NAMED_MAX)
                                .map(PlacedView::describe)
                                .collect(Collectors.joining("; "))
                        + (failed.size() > FAILURES_NAMED_MAX ? "; the output lists the others" : "");
    }
}
