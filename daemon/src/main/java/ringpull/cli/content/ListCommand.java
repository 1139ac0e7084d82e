package ringpull.cli.content;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Collectors;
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
import ringpull.cli.common.Table;
import ringpull.cli.common.Text;
import ringpull.core.text.MountPoints;
import ringpull.v1.ListEntry;
import ringpull.v1.ListReply;
import ringpull.v1.ListRequest;
import ringpull.v1.VersionsReply;

/** {@code ringpull ls}. */
@Command(
        name = "ls",
        header = "List the images, models and files on this node.",
        description = {
            "Lists this node's content by name, with one line for each version. The columns show its kind (image,"
                + " model, url, files, or hidden for the files that ordinary users have pulled), its digest or commit,"
                + " its size, its last use, how many nodes hold all of it, and whether it is pinned, prefetched,"
                + " mounted, private, downloading or incomplete. A blob that several names share counts toward the"
                + " size of each.",
            "",
            "A model consists of the files that were requested through this node. It is partial, and not complete,"
                + " unless those are known to be all of its files. Size and nodes then refer to the requested files."
                + " With --everywhere, a model is the largest set of files that a node has listed.",
            "",
            "An image that lacks blobs is partly cached, unless it is pinned. It may well be running: a container"
                    + " runtime does not request layers that it has, and keeps those that the store evicts.",
            "",
            "An image is unpacked if containerd has the snapshots that --unpack or [prefetch] unpack asked for. If"
                    + " a pinned one is not unpacked, ringpull status says why.",
            "",
            "For a ring:// name, COPIES counts the nodes that pin a version for the name, and says how many should. A"
                    + " surplus copy is released after ten minutes. NODES also counts the nodes that only cache it.",
            "",
            "TAG IN OUTAGE says until when, in UTC, an image's tag resolves to this version if its registry goes down."
                    + " Some node must also have its layers. Nodes use each other's records, so add --everywhere to see"
                    + " the latest. A private image never resolves without its registry.",
            "",
            "For ring://NAME, the list also has the versions that are not on this node. It marks the current one, and"
                    + " shows when and on which node each was published, if that is known. ring://PREFIX/ selects the"
                    + " names below it that this node knows, or with --everywhere that any node has.",
            "",
            "Pins and downloads are those of this node. With --everywhere or --on, they are counted on all selected"
                + " nodes, and with a NAME, the command also names the nodes that lack each version or its pin. It"
                + " exits with code 3 if a node did not answer. Nodes whose daemon was stopped have left the ring, and"
                + " are not asked. Exits with code 5 if NAME matches nothing."
        },
        footer = {
            "  ringpull ls",
            "  ringpull ls --everywhere hf://Qwen/Qwen3-8B",
            "  ringpull ls ring://acme/",
            "  ringpull ls --mounts --everywhere ring://acme/policy",
            "",
            "Keys of --json: total, selected (the number of nodes that were asked), unnamed_blobs, unnamed_bytes,"
                + " entries [name, kind, version, size_bytes, present_bytes, blobs, last_use, nodes, complete,"
                + " private, pinned_by (operator, prefetch, mount, publisher), pinned_nodes, pins [owner, nodes],"
                + " unpacked_nodes, not_unpacked_nodes, downloading_nodes, download_percent (of the slowest), holders"
                + " (the first 8, with --everywhere), lacking and unpinned (host lists), mount_points (not with"
                + " --everywhere), outage (pinned, recorded or none; empty unless it is an image's tag), outage_until,"
                + " signature (this node's last verdict; empty without a policy, or with --everywhere)], versions"
                + " [name, version, current, published, publisher, pod, copies, wanted_copies] (only for ring://), "
                    + NodesOption.MISSED_KEYS,
            "",
            "Keys with --mounts: total, selected, missed, mounts [node, mount_point, name, version, pod_uid, volume,"
                    + " namespace, pod, waited_seconds]"
        })
public final class ListCommand extends ControlCommand {
    private static final int HOLDERS_NAMED_MAX = 4;
    private static final int LACKING_LINES_MAX = 16;
    private static final int ABSENT_VERSIONS_MAX = 20;
    private static final String OUTAGE = "TAG IN OUTAGE";
    private static final DateTimeFormatter MINUTE =
            DateTimeFormatter.ofPattern("uuuu-MM-dd HH:mm", Locale.ROOT).withZone(ZoneOffset.UTC);

    @Parameters(arity = "0..1", paramLabel = "NAME", description = "List only this. " + NameArgument.HELP)
    private String name = "";

    @Mixin
    private NodesOption nodes = new NodesOption();

    @Option(
            names = "--unnamed",
            description =
                    "List the blobs that belong to no name instead. For this node, --json then has the key has_origin.")
    private boolean unnamed;

    @Option(
            names = "--mounts",
            description = "List each mount and each Pod's volume instead, with its version,"
                    + " the Pod's name, and how long the Pod has waited for it.")
    private boolean mounts;

    @Override
    protected int ask(ControlClient daemon) throws CommandFailed {
        if (mounts && unnamed) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "--mounts cannot be combined with --unnamed");
        }
        ListRequest request = ListRequest.newBuilder()
                .setName(NameArgument.local(daemon, name))
                .setEverywhere(nodes.isWanted())
                .setOn(nodes.selector())
                .setUnnamed(unnamed)
                .setMounts(mounts)
                .build();
        if (mounts) {
            return new MountList(this, nodes).run(daemon, request);
        }
        Optional<VersionList> published = unnamed ? Optional.empty() : VersionList.ask(daemon, request);
        ListReply reply = published.isPresent() ? published.get().content() : daemon.list(request);
        if (json()) {
            ObjectNode json = Json.of(reply);
            json.remove("mounts");
            published.ifPresent(
                    list -> json.set("versions", Json.of(list.history()).get("versions")));
            List<String> omitted = unnamed && !nodes.isWanted()
                    ? List.of("blob_set", "volumes")
                    : List.of("blob_set", "volumes", "has_origin");
            json.path("entries").forEach(entry -> ((ObjectNode) entry).remove(omitted));
            Json.print(out(), json);
        } else {
            print(reply, published);
        }
        published.ifPresent(list -> list.history().getNotesList().forEach(note -> err().println("ringpull: " + note)));
        MissedNodes.print(reply.getMissedList(), err());
        // A question about some nodes, or about one version, is one about content.
        boolean hasHistory = !nodes.isWanted()
                && !name.contains("@")
                && published
                        .filter(list -> list.history().getVersionsCount() > 0)
                        .isPresent();
        boolean isAbsent = !name.isEmpty() && reply.getTotal() == 0 && !hasHistory;
        if (isAbsent && reply.getMissedCount() == 0) {
            err().println("ringpull: " + OtherNames.withTag(name) + " is not on " + nodes.anyNode());
        }
        if (!name.isEmpty() && !unnamed) {
            new OtherNames(daemon, nodes, _ -> true)
                    .inRepository(request.getName(), !isAbsent)
                    .ifPresent(others -> err().println("ringpull: " + others));
        }
        if (reply.getMissedCount() > 0) {
            return ExitCode.ACTION_NEEDED;
        }
        return isAbsent ? ExitCode.NOT_FOUND : ExitCode.DONE;
    }

    private void print(ListReply reply, Optional<VersionList> published) {
        if (published.isPresent()) {
            printVersions(published.get());
        } else {
            printContent(reply);
        }
        printHosts(reply, "is not complete on", ListEntry::getLacking);
        printHosts(
                reply, "is complete but not pinned on", entry -> entry.getPinnedNodes() > 0 ? entry.getUnpinned() : "");
        if (reply.getTotal() > reply.getEntriesCount()) {
            out().println((reply.getTotal() - reply.getEntriesCount()) + " more are not shown");
        }
        if (name.isEmpty() && !unnamed && reply.getUnnamedBlobs() > 0) {
            out().println("Blobs without a name: " + reply.getUnnamedBlobs() + " ("
                    + Text.bytes(reply.getUnnamedBytes()) + "); see ringpull ls --unnamed");
        }
    }

    private void printContent(ListReply reply) {
        Table table = new Table("NAME", "KIND", "VERSION", "SIZE", "LAST USED", "NODES", OUTAGE, "STATE")
                .hidingIfEmpty(OUTAGE);
        for (ListEntry entry : reply.getEntriesList()) {
            table.row(
                    entry.getName(),
                    entry.getKind(),
                    NameArgument.brief(entry.getVersion()),
                    Text.bytes(entry.getSizeBytes()),
                    ago(entry.getLastUseMs()),
                    nodes(entry, reply.getSelected()),
                    outage(entry),
                    Text.orDash(state(entry, reply.getSelected())));
        }
        table.print(out());
    }

    private static String outage(ListEntry entry) {
        return switch (entry.getOutage()) {
            case "pinned" -> "while pinned";
            case "recorded" -> "until " + MINUTE.format(Instant.ofEpochMilli(entry.getOutageUntilMs()));
            case "none" -> "no record";
            default -> "-";
        };
    }

    private void printVersions(VersionList list) {
        Table table = new Table("NAME", "VERSION", "PUBLISHED", "BY", "SIZE", "LAST USED", "NODES", "COPIES", "STATE");
        int selected = list.content().getSelected();
        int absent = 0;
        for (VersionList.Row row : list.rows()) {
            VersionsReply.Version version = row.version();
            Optional<ListEntry> entry = row.content();
            if (entry.isEmpty()
                    && !version.getCurrent()
                    && version.getWantedCopies() == 0
                    && ++absent > ABSENT_VERSIONS_MAX) {
                continue;
            }
            String state = entry.map(found -> state(found, selected)).orElse("not on " + nodes.anyNode());
            table.row(
                    version.getName(),
                    NameArgument.brief(version.getVersion()),
                    ago(version.getPublishedMs()),
                    Text.orDash(version.getPod().isEmpty() ? version.getPublisher() : version.getPod()),
                    entry.map(found -> Text.bytes(found.getSizeBytes())).orElse("-"),
                    ago(entry.map(ListEntry::getLastUseMs).orElse(0L)),
                    entry.map(found -> nodes(found, selected)).orElse("-"),
                    version.getWantedCopies() == 0 ? "-" : version.getCopies() + " of " + version.getWantedCopies(),
                    version.getCurrent() ? "current" + (state.isEmpty() ? "" : ", " + state) : Text.orDash(state));
        }
        table.print(out());
        if (absent > ABSENT_VERSIONS_MAX) {
            out().println((absent - ABSENT_VERSIONS_MAX) + " more versions are not on " + nodes.anyNode()
                    + "; --json lists them");
        }
    }

    /** @param millis since 1970; 0 if unknown */
    private static String ago(long millis) {
        return millis == 0
                ? "-"
                : Text.age(Duration.ofMillis(Math.max(0, InstantSource.system().millis() - millis))) + " ago";
    }

    private void printHosts(ListReply reply, String state, Function<ListEntry, String> hosts) {
        reply.getEntriesList().stream()
                .filter(entry -> !hosts.apply(entry).isEmpty())
                .limit(LACKING_LINES_MAX)
                .forEach(entry -> out().println(entry.getName() + " (" + NameArgument.brief(entry.getVersion()) + ") "
                        + state + ": " + hosts.apply(entry)));
    }

    private static String nodes(ListEntry entry, int selected) {
        String names = entry.getHoldersList().stream().limit(HOLDERS_NAMED_MAX).collect(Collectors.joining(", "));
        return entry.getNodes()
                + (selected == 0 ? "" : " of " + selected)
                + (names.isEmpty() ? "" : " (" + names + (entry.getNodes() > HOLDERS_NAMED_MAX ? ", ...)" : ")"));
    }

    private static String pin(ListEntry entry, String owner, int selected) {
        boolean hasOtherHolders = entry.getNodes() > (entry.getPresentBytes() == entry.getSizeBytes() ? 1 : 0);
        String pinned = selected == 0 && hasOtherHolders ? "locally pinned" : "pinned";
        String flag = switch (owner) {
            case "operator" -> pinned;
            case "mount" -> MountPoints.of(entry.getMountPointsList()).brief();
            default -> pinned + " by " + owner;
        };
        return entry.getPinsList().stream()
                .filter(pins -> selected > 0 && pins.getOwner().equals(owner))
                .map(pins -> flag + " on " + pins.getNodes() + " of " + selected)
                .findAny()
                .orElse(flag);
    }

    private static String on(int nodes, int selected) {
        return selected == 0 ? "" : " on " + nodes + " of " + selected;
    }

    private static String state(ListEntry entry, int selected) {
        List<String> flags = new ArrayList<>();
        entry.getPinnedByList().forEach(owner -> flags.add(pin(entry, owner, selected)));
        if (entry.getUnpackedNodes() > 0) {
            flags.add("unpacked" + on(entry.getUnpackedNodes(), selected));
        }
        if (entry.getNotUnpackedNodes() > 0) {
            flags.add("not unpacked" + on(entry.getNotUnpackedNodes(), selected));
        }
        if (entry.getPrivate()) {
            flags.add("private");
        }
        if (!entry.getSignature().isEmpty()) {
            flags.add(entry.getSignature().equals("unsigned") ? "unsigned" : "signature " + entry.getSignature());
        }
        if (entry.getDownloadingNodes() > 0) {
            flags.add("downloading" + on(entry.getDownloadingNodes(), selected)
                    + (entry.getDownloadingNodes() > 1 ? " (slowest " : " (") + entry.getDownloadPercent() + " %)");
        } else if (!entry.getComplete()) {
            String present = " (" + Text.bytes(entry.getPresentBytes()) + " present)";
            boolean isCache = entry.getKind().equals("image") && entry.getPinnedByCount() == 0;
            flags.add(
                    entry.getPresentBytes() == entry.getSizeBytes()
                            ? "partial"
                            : (isCache ? "partly cached" : "incomplete") + present);
        }
        return String.join(", ", flags);
    }
}
