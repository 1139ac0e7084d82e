package ringpull.cli.content;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.core.blob.Digest;
import ringpull.v1.CopyRequest;

/** The option {@code --copies} of {@code ringpull add}. */
final class CopiesOption {
    @Option(
            names = "--copies",
            paramLabel = "N",
            description = "Return when N nodes, including this one, have the files pinned and on disk. With --name, the"
                    + " name moves only then, and the copies are released as --keep says. Otherwise it implies --pin.")
    private Optional<Integer> copies = Optional.empty();

    private CopyRequest request = CopyRequest.getDefaultInstance();
    private List<String> nodes = List.of();

    boolean isGiven() {
        return copies.isPresent();
    }

    /**
     * Fails before any file is read, if the ring has too few nodes.
     *
     * @param name {@code ring://NAME}, or the absolute path of the files
     */
    void prepare(ControlClient daemon, String name, boolean pin, Optional<Integer> keep) throws CommandFailed {
        if (copies.isPresent()) {
            CopyRequest.Builder next = CopyRequest.newBuilder()
                    .setName(name)
                    .setCopies(copies.get())
                    .setPin(pin);
            keep.ifPresent(next::setKeep);
            request = next.build();
            var _ = daemon.copy(request);
        }
    }

    /** @param outcome what has happened to the files if this fails */
    void make(ControlClient daemon, Digest root, ObjectNode json, String outcome) throws CommandFailed {
        if (copies.isPresent()) {
            try {
                nodes = daemon.copy(request.toBuilder().setRoot(root.toString()).build())
                        .getNodesList();
            } catch (CommandFailed e) {
                throw new CommandFailed(ExitCode.FAILED, outcome + ": " + e.getMessage());
            }
            nodes.forEach(json.putArray("copies")::add);
        }
    }

    /** A clause for the command's summary; empty without the option. */
    String summary() {
        return nodes.isEmpty() ? "" : ", pinned on " + String.join(", ", nodes);
    }
}
