package ringpull.cli.content;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.catalog.publish.record.NameRecord;
import ringpull.core.blob.Digest;
import ringpull.v1.CopyRequest;
import ringpull.v1.PublishRequest;

/** The option {@code --copies} of {@code ringpull add} and {@code tag}. */
final class CopiesOption {
    @Option(
            names = "--copies",
            paramLabel = "N",
            description =
                    "Fail unless N nodes, including this one, have the files pinned and on disk. A name moves only"
                            + " then, and remembers the number. Without the option, a name gets that number or "
                            + NameRecord.DEFAULT_COPIES
                            + " copies, as far as other nodes take them. For files without a name,"
                            + " it implies --pin.")
    private Optional<Integer> copies = Optional.empty();

    private List<String> nodes = List.of();

    boolean isGiven() {
        return copies.isPresent();
    }

    /** @param pin whether the operator pins the version too */
    PublishRequest.Builder addTo(PublishRequest.Builder request, boolean pin) {
        copies.ifPresent(request::setCopies);
        return request.setPin(pin);
    }

    /** For files without a name. Fails before any of them is read, if the ring has too few nodes. */
    void prepare(ControlClient daemon, String path) throws CommandFailed {
        if (copies.isPresent()) {
            var _ = daemon.copy(request(path).build());
        }
    }

    /** Copies files without a name. */
    void make(ControlClient daemon, String path, Digest root, ObjectNode json) throws CommandFailed {
        try {
            if (copies.isPresent()) {
                report(
                        daemon.copy(request(path).setRoot(root.toString()).build())
                                .getNodesList(),
                        json);
            }
        } catch (CommandFailed e) {
            throw new CommandFailed(
                    ExitCode.FAILED, "the files are pinned on this node as " + root + ": " + e.getMessage());
        }
    }

    private CopyRequest.Builder request(String path) {
        return CopyRequest.newBuilder().setName(path).setCopies(copies.orElseThrow());
    }

    /** Notes the nodes that have pinned the files. */
    void report(List<String> holders, ObjectNode json) {
        nodes = holders;
        holders.forEach(json.putArray("copies")::add);
    }

    /** A clause for the command's summary. */
    String summary() {
        return nodes.size() > (isGiven() ? 0 : 1) ? ", pinned on " + String.join(", ", nodes) : "";
    }
}
