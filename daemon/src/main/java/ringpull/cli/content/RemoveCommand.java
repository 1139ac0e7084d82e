package ringpull.cli.content;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.ControlCommand;
import ringpull.cli.common.Json;
import ringpull.cli.common.MissedNodes;
import ringpull.cli.common.NameArgument;
import ringpull.cli.common.NodesOption;
import ringpull.cli.common.OtherNames;
import ringpull.cli.common.Text;
import ringpull.core.blob.Reference;
import ringpull.core.text.HostList;
import ringpull.v1.NodeRemoval;
import ringpull.v1.RemoveReply;
import ringpull.v1.RemoveRequest;

/** {@code ringpull rm}. */
@Command(
        name = "rm",
        header = "Remove images, models or files from this node, or from others.",
        description = {
            "Removes every version of a name from the store, as ringpull ls NAME lists them. That includes what"
                + " ordinary users have pulled, and copies of the same blobs that have no name. Blobs that other names"
                + " need are kept. The snapshots of --unpack are released. No image is removed from containerd, and"
                + " nothing from a registry or from the folder that files were added from.",
            "",
            "An image without a tag means :latest, and a path means the files that this node lists under it. The"
                    + " command names the other tags, and the nodes that keep other files under that path.",
            "",
            "Refuses content that is mounted, or pinned with ringpull pin, add --pin or [prefetch]. It also refuses"
                + " the current version of a ring:// name, unless you remove the whole name, and without --everywhere,"
                + " a copy that such a name keeps. With --everywhere, the name is withdrawn, also as hf://NAME and on"
                + " nodes that return later. A client that requests the content later gets it again, if another node"
                + " or its origin has it.",
            "",
            "Exits with code 1 if anything was refused or a node did not answer, and with code 5 if a name matches"
                    + " nothing."
        },
        footer = {
            "  ringpull rm registry.example/team/image:tag",
            "  ringpull rm --everywhere --dry-run hf://Qwen/Qwen3-8B",
            "",
            "Keys of --json: dry_run, unknown, unchecked (a list that is always empty),"
                    + " nodes [node, names, blobs, freed_bytes, shared_bytes, refusals], left (after a drain), "
                    + NodesOption.MISSED_KEYS
        })
public final class RemoveCommand extends ControlCommand {
    @Parameters(arity = "1..*", paramLabel = "NAME", description = NameArgument.HELP)
    private List<String> names = List.of();

    @Mixin
    private NodesOption nodes = new NodesOption();

    @Option(names = "--dry-run", description = "Show what would be removed, and change nothing.")
    private boolean dryRun;

    @Option(
            names = "--force",
            description =
                    "Also remove what was pinned with ringpull pin or add --pin, and the current version or a copy of a"
                            + " ring:// name.")
    private boolean force;

    @Override
    protected int ask(ControlClient daemon) throws CommandFailed {
        RemoveRequest request = RemoveRequest.newBuilder()
                .addAllNames(names.stream().map(NameArgument::of).toList())
                .setEverywhere(nodes.isWanted())
                .setOn(nodes.selector())
                .setDryRun(dryRun)
                .setForce(force)
                .build();
        OtherNames others = new OtherNames(daemon, nodes, _ -> true);
        Map<String, String> keptFiles = new LinkedHashMap<>();
        RemoveReply reply;
        try {
            for (String name : request.getNamesList()) {
                others.underPath(name).ifPresent(kept -> keptFiles.put(name, kept));
            }
            reply = daemon.remove(request);
        } catch (CommandFailed e) {
            throw e.exitCode() == ExitCode.WRONG_USAGE
                    ? e.with(names.stream()
                            .map(name -> NameArgument.hint(daemon, name))
                            .collect(Collectors.joining()))
                    : e;
        }
        if (json()) {
            ObjectNode json = Json.of(reply);
            // Unknown names are reported once, for all nodes.
            json.path("nodes").forEach(node -> node.withObject("").remove(List.of("unknown", "digests")));
            Json.print(out(), json);
        }
        Map<String, List<String>> removed = new LinkedHashMap<>();
        Map<String, List<String>> refused = new LinkedHashMap<>();
        for (NodeRemoval node : reply.getNodesList()) {
            if (!json() && node.getNamesCount() + node.getBlobs() > 0) {
                removed.computeIfAbsent(summary(node), _ -> new ArrayList<>()).add(node.getNode());
            }
            node.getRefusalsList()
                    .forEach(why ->
                            refused.computeIfAbsent(why, _ -> new ArrayList<>()).add(node.getNode()));
        }
        removed.forEach((line, where) -> out().println(prefix(where) + line));
        refused.forEach((why, where) -> err().println("ringpull: " + prefix(where) + why));
        MissedNodes.print(reply.getMissedList(), err());
        MissedNodes.printLeft(reply.getLeftList(), err());
        String asked = nodes.anyNode() + (reply.getMissedCount() > 0 ? " that answered" : "");
        for (String name : reply.getUnknownList()) {
            if (!keptFiles.containsKey(name)) {
                err().println("ringpull: " + OtherNames.withTag(name) + " is not on " + asked + ": see ringpull ls"
                        + NameArgument.hint(daemon, name) + nodes.pathHint(name));
            }
        }
        keptFiles.values().forEach(kept -> err().println("ringpull: " + kept));
        for (String name : request.getNamesList()) {
            boolean wasFound =
                    !reply.getUnknownList().contains(Reference.parse(name).withoutCredentials());
            others.inRepository(name, wasFound).ifPresent(kept -> err().println("ringpull: " + kept));
        }
        if (reply.getMissedCount() > 0 || reply.getNodesList().stream().anyMatch(node -> node.getRefusalsCount() > 0)) {
            return ExitCode.FAILED;
        }
        return reply.getUnknownCount() > 0 ? ExitCode.NOT_FOUND : ExitCode.DONE;
    }

    /** Nodes with the same result share a line. */
    private String prefix(List<String> where) {
        return nodes.isWanted() ? HostList.compress(where) + ": " : "";
    }

    /** A node reports only the name, also if single versions of it were requested. */
    private Stream<String> asTyped(String name) {
        List<String> versions =
                names.stream().filter(typed -> typed.startsWith(name + "@")).toList();
        return versions.isEmpty() || names.contains(name) ? Stream.of(name) : versions.stream();
    }

    private String summary(NodeRemoval node) {
        String removed =
                node.getNamesList().stream().flatMap(this::asTyped).distinct().collect(Collectors.joining(", "));
        // A Pod does not learn the number.
        String blobs = node.getBlobs() == 0 && node.getFreedBytes() > 0
                ? ""
                : node.getBlobs() + (node.getBlobs() == 1 ? " blob, " : " blobs, ");
        return (dryRun ? "would remove " : "removed ")
                + (removed.isEmpty() ? "" : removed + ": ")
                + blobs
                + Text.bytes(node.getFreedBytes())
                + (node.getSharedBytes() == 0 ? "" : "; other names still need " + Text.bytes(node.getSharedBytes()));
    }
}
