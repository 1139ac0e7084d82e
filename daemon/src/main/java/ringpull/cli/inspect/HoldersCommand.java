package ringpull.cli.inspect;

import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.Json;
import ringpull.cli.common.Table;
import ringpull.cli.common.Text;
import ringpull.core.text.HostList;
import ringpull.v1.HoldersReply;

/** {@code ringpull holders}. */
@Command(
        name = "holders",
        header = "Show which nodes hold a blob, or each blob of an image or a model.",
        description = {
            "For a digest, lists each member that holds the blob, with its rack and zone, the size of the"
                    + " blob, and whether the copy is complete. Partial copies are shown for this node only, which is"
                    + " marked with a star. The answer comes from this node's memory. No other member is asked.",
            "",
            "For an image, lists each of its blobs. The daemon resolves the tag at the registry, and reads the"
                    + " manifests without storing them.",
            "",
            "For a model, lists its files. The daemon requests from the hub any metadata that the ring does not have.",
            "",
            "The last lines count the nodes that have all of it, and name the others, including dead ones. They"
                    + " follow the nodes' announcements; ringpull ls --everywhere asks each node.",
            "",
            BlobQueryCommand.PRIVATE_HELP + " Private copies on other nodes are found only in a ring with a secret.",
            "",
            "Exits with code 5 if no node holds the blob, any config or layer of the image, or any file of the model."
        },
        footer = {
            "  ringpull holders sha256:4bc453b53cb3...",
            "  ringpull holders registry.example/team/image:tag",
            "  ringpull holders --platform linux/arm64 debian:12",
            "  ringpull holders hf://Qwen/Qwen3-8B",
            "",
            "Keys of --json: image (or model; empty for a digest), root, note, blobs [file, digest, size_bytes,"
                    + " role, platform, note, holders_total, holders [member, id, rack, zone, size_bytes,"
                    + " present_bytes, complete, self]], nodes_total, nodes_complete, lacking [member, state (alive,"
                    + " suspect, dead), missing_blobs, missing_bytes]"
        })
public final class HoldersCommand extends BlobQueryCommand {
    private static final int NAMES_MAX = 4;
    private static final int LIST_CHARS_MAX = 400;

    public HoldersCommand() {
        this(System.getenv());
    }

    public HoldersCommand(Map<String, String> environment) {
        super(environment);
    }

    @Override
    protected int ask(ControlClient daemon) throws CommandFailed {
        HoldersReply reply = query(daemon, daemon::holders);
        if (json()) {
            Json.print(out(), Json.of(reply));
        } else if (reply.getImage().isEmpty()) {
            printBlob(reply.getBlobs(0));
        } else if (isModel(reply)) {
            printModel(reply);
        } else {
            printImage(reply);
        }
        if (reply.getBlobsList().stream().noneMatch(HoldersCommand::countsAsHeld)) {
            String part = isModel(reply) ? "any file of " : "any layer of ";
            throw new CommandFailed(
                    ExitCode.NOT_FOUND,
                    "no node in the ring has " + (reply.getImage().isEmpty() ? "" : part) + reference()
                            + (reply.getImage().isEmpty()
                                    ? " (for a blob of a private image or a gated model, name the image or the model)"
                                    : ""));
        }
        if (!json() && reply.getNodesTotal() > 0) {
            printCoverage(reply);
        }
        return ExitCode.DONE;
    }

    private void printCoverage(HoldersReply reply) {
        out().println();
        out().println("complete on " + reply.getNodesComplete() + " of " + reply.getNodesTotal()
                + (reply.getNodesTotal() == 1 ? " node" : " nodes"));
        reply.getLackingList().stream()
                .collect(Collectors.groupingBy(HoldersCommand::lack, TreeMap::new, Collectors.toList()))
                .forEach((lack, nodes) -> out().println("  " + lack + " (" + nodes.size() + "): "
                        + HostList.compress(
                                nodes.stream()
                                        .map(HoldersReply.Lacking::getMember)
                                        .toList(),
                                LIST_CHARS_MAX)
                        + missing(nodes)));
    }

    private static String lack(HoldersReply.Lacking node) {
        return switch (node.getState()) {
            case "alive" -> "incomplete";
            case "suspect" -> "incomplete and not answering";
            default -> node.getState();
        };
    }

    private static String missing(List<HoldersReply.Lacking> nodes) {
        LongSummaryStatistics bytes =
                nodes.stream().mapToLong(HoldersReply.Lacking::getMissingBytes).summaryStatistics();
        return nodes.getFirst().getState().equals("dead")
                ? ""
                : "; " + (bytes.getMin() < bytes.getMax() ? "up to " : "") + Text.bytes(bytes.getMax()) + " missing";
    }

    private static boolean isModel(HoldersReply reply) {
        return reply.getBlobsList().stream().anyMatch(blob -> !blob.getFile().isEmpty());
    }

    /** Manifests do not count: a node may have them from a pull that it has refused. */
    private static boolean countsAsHeld(HoldersReply.Blob blob) {
        return blob.getHoldersTotal() > 0
                && !blob.getRole().equals("index")
                && !blob.getRole().equals("manifest");
    }

    private void printBlob(HoldersReply.Blob blob) {
        if (blob.getHoldersTotal() == 0) {
            return;
        }
        Table table = new Table("MEMBER", "ID", "RACK/ZONE", "SIZE", "STATE");
        for (HoldersReply.Holder holder : blob.getHoldersList()) {
            table.row(
                    holder.getMember() + (holder.getSelf() ? "*" : ""),
                    MembersCommand.briefId(holder.getId()),
                    MembersCommand.place(holder.getRack(), holder.getZone()),
                    Text.bytes(holder.getSizeBytes()),
                    holder.getComplete()
                            ? "complete"
                            : "partial, " + Text.bytes(holder.getPresentBytes()) + " present");
        }
        table.print(out());
        if (blob.getHoldersTotal() > blob.getHoldersCount()) {
            out().println((blob.getHoldersTotal() - blob.getHoldersCount()) + " more members are not shown");
        }
    }

    private void printImage(HoldersReply reply) {
        out().println(reply.getImage() + " is " + reply.getRoot());
        Table table = new Table("BLOB", "DIGEST", "PLATFORM", "SIZE", "HOLDERS", "MEMBERS");
        for (HoldersReply.Blob blob : reply.getBlobsList()) {
            table.row(
                    blob.getRole(),
                    blob.getDigest(),
                    Text.orDash(blob.getPlatform()),
                    Text.bytes(blob.getSizeBytes()),
                    Integer.toString(blob.getHoldersTotal()),
                    blob.getNote().isEmpty() ? members(blob) : blob.getNote());
        }
        table.print(out());
    }

    private void printModel(HoldersReply reply) {
        out().println(reply.getImage() + " is " + reply.getRoot());
        if (!reply.getNote().isEmpty()) {
            out().println(reply.getNote());
        }
        Table table = new Table("FILE", "DIGEST", "SIZE", "HOLDERS", "MEMBERS");
        for (HoldersReply.Blob blob : reply.getBlobsList()) {
            table.row(
                    blob.getFile(),
                    Text.orDash(blob.getDigest()),
                    Text.bytes(blob.getSizeBytes()),
                    Integer.toString(blob.getHoldersTotal()),
                    blob.getNote().isEmpty() ? members(blob) : blob.getNote());
        }
        table.print(out());
    }

    private static String members(HoldersReply.Blob blob) {
        List<HoldersReply.Holder> holders = blob.getHoldersList();
        String names = holders.stream()
                .limit(NAMES_MAX)
                .map(holder -> holder.getMember()
                        + (holder.getSelf() ? "*" : "")
                        + (holder.getComplete() ? "" : " (partial, " + Text.bytes(holder.getPresentBytes()) + ")"))
                .collect(Collectors.joining(", "));
        int more = blob.getHoldersTotal() - Math.min(NAMES_MAX, holders.size());
        return Text.orDash(names) + (more > 0 ? " and " + more + " more" : "");
    }
}
