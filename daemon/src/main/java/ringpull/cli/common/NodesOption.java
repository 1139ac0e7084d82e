package ringpull.cli.common;

import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ExitCode;
import ringpull.core.blob.Reference;
import ringpull.core.config.NodeSelector;

/** The options that send a command to other nodes. */
public final class NodesOption {
    /** For the help of each command that has these options. */
    public static final String MISSED_KEYS =
            "missed [node, reason (unreachable, unable, refused, unknown, failed), detail]";

    @Option(names = "--everywhere", description = "Do this on all nodes. The ring needs a secret or certificates.")
    private boolean everywhere;

    @Option(
            names = "--on",
            paramLabel = "NODES",
            description =
                    "Do this on some nodes: a Slurm host list such as 'node-[001-128]', or rack=r7, zone=eu-1a, or a"
                            + " label such as gpu=h100. KEY!=VALUE and node!=NAME exclude nodes. With several terms,"
                            + " separated by commas, a node must match one value of each key.")
    private List<String> on = new ArrayList<>();

    public boolean isWanted() {
        return everywhere || !on.isEmpty();
    }

    /** For a message about content that none of them has. */
    public String anyNode() {
        return on.isEmpty() ? everywhere ? "any node" : "this node" : "any selected node";
    }

    /** For a message about content that some of them have. */
    String someNodes() {
        return isWanted() ? "the nodes" : "this node";
    }

    /** Returns the selector, which is empty for all nodes. */
    public String selector() throws CommandFailed {
        if (on.isEmpty()) {
            return "";
        }
        if (everywhere) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "use either --everywhere or --on, not both");
        }
        try {
            return NodeSelector.parse(String.join(",", on)).text();
        } catch (IllegalArgumentException e) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "--on: " + e.getMessage());
        }
    }

    /** Advice for a name that no selected node has. */
    public String pathHint(String name) {
        return isWanted() && Reference.parse(name) instanceof Reference.Added
                ? ". A path selects files only if this node lists them under it: run the command on the node that has"
                        + " added them"
                : "";
    }
}
