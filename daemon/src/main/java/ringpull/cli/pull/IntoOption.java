package ringpull.cli.pull;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.Json;
import ringpull.cli.common.Text;
import ringpull.core.blob.ImageName;
import ringpull.core.text.Remedy;
import ringpull.host.containerd.ImageImport;
import ringpull.host.setup.Setup;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.UnpackReply;
import ringpull.v1.UnpackRequest;
import ringpull.volume.pull.PullReport;

/** The option {@code --into} of {@code ringpull pull}, which imports the image into containerd. */
final class IntoOption {
    private static final String CONTAINERD = "containerd";

    /** containerd's rule for namespace names. */
    private static final Pattern NAMESPACE = Pattern.compile("(?=.{1,76}$)[A-Za-z0-9]+(?:[._-][A-Za-z0-9]+)*");

    @Option(
            names = "--into",
            paramLabel = "containerd[:NAMESPACE]",
            description = "Also import the image into containerd. Needs root. Default namespace: k8s.io.")
    private Optional<String> into = Optional.empty();

    @Option(names = "--address", paramLabel = "SOCKET", description = "containerd's socket, for --into.")
    private Optional<Path> address = Optional.empty();

    boolean isWanted() {
        return into.isPresent();
    }

    /**
     * Connects to containerd; empty without {@code --into}.
     *
     * @throws CommandFailed if containerd does not answer, or this user may not use it
     */
    Optional<ImageImport> open() throws CommandFailed {
        if (into.isEmpty()) {
            return Optional.empty();
        }
        String[] fields = into.get().split(":", 2);
        String namespace = fields.length < 2 ? ImageImport.KUBELET : fields[1];
        if (!fields[0].equals(CONTAINERD) || !NAMESPACE.matcher(namespace).matches()) {
            throw new CommandFailed(
                    ExitCode.WRONG_USAGE,
                    "--into takes containerd or containerd:NAMESPACE, such as containerd:k8s.io, not " + into.get());
        }
        try {
            return Optional.of(ImageImport.open(address.isPresent() ? address.get() : Setup.socket(), namespace));
        } catch (IOException e) {
            throw new CommandFailed(ExitCode.FAILED, e.getMessage() + ". " + Remedy.REACH_CONTAINERD);
        }
    }

    /** Reports the import of each blob as pull events. */
    static ImageImport.Progress progress(Consumer<ImagePullEvent.Blob> view) {
        return new ImageImport.Progress() {
            @Override
            public void writes(ImageImport.Blob blob, long bytes) {
                view.accept(event(blob, ImagePullEvent.State.RUNNING)
                        .setReceivedBytes(bytes)
                        .build());
            }

            @Override
            public void has(ImageImport.Blob blob, boolean written) {
                view.accept(
                        written
                                ? event(blob, ImagePullEvent.State.DONE)
                                        .setNote("containerd has it now")
                                        .build()
                                : event(blob, ImagePullEvent.State.HERE)
                                        .setNote("containerd had it")
                                        .build());
            }
        };
    }

    private static ImagePullEvent.Blob.Builder event(ImageImport.Blob blob, ImagePullEvent.State state) {
        return ImagePullEvent.Blob.newBuilder()
                .setDigest(blob.digest())
                .setRole(blob.role())
                .setSizeBytes(blob.sizeBytes())
                .setState(state);
    }

    /** Has an imported image unpacked if this node has an unpacker. containerd unpacks what is left at the first start. */
    static PullCommand.Placed unpack(
            ImageImport containerd, ControlClient daemon, PullReport pull, ImageImport.Result result) {
        ObjectNode json = json(result);
        String line = line(result);
        UnpackReply reply;
        try {
            reply = daemon.unpack(UnpackRequest.newBuilder()
                    .setImage(ImageName.parse(result.names().getFirst()).repository() + "@" + pull.root())
                    .addAllGranted(SnapshotsOption.granted(pull))
                    .setNamespace(result.namespace())
                    .build());
            if (!reply.getSnapshot().isEmpty()) {
                containerd.refer(reply.getConfig(), reply.getSnapshot());
            }
        } catch (IOException e) {
            return new PullCommand.Placed(CONTAINERD, json, line + "; not unpacked: " + e.getMessage(), "");
        }
        if (reply.getLayers() > 0) {
            json.put("layers", reply.getLayers())
                    .put("layers_unpacked", reply.getUnpacked())
                    .put("declined", reply.getDeclined());
            line += reply.getUnpacked() == 0 && reply.getDeclined().isEmpty()
                    ? "; it was unpacked already"
                    : "; " + reply.getUnpacked() + " of " + reply.getLayers() + " layers unpacked"
                            + (reply.getDeclined().isEmpty() ? "" : " (" + reply.getDeclined() + ")");
        }
        return new PullCommand.Placed(CONTAINERD, json, line, "");
    }

    static String line(ImageImport.Result result) {
        return "containerd has " + result.names().getFirst() + " in its namespace " + result.namespace() + ": "
                + result.blobsWritten() + " blobs written (" + Text.bytes(result.bytesWritten()) + "), "
                + (result.blobs() - result.blobsWritten()) + " were there";
    }

    static ObjectNode json(ImageImport.Result result) {
        ObjectNode json = Json.object().put("namespace", result.namespace());
        result.names().forEach(json.putArray("names")::add);
        return json.put("blobs", result.blobs())
                .put("blobs_written", result.blobsWritten())
                .put("bytes_written", result.bytesWritten());
    }
}
