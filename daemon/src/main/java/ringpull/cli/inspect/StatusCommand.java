package ringpull.cli.inspect;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.PrintWriter;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.ControlCommand;
import ringpull.cli.common.Json;
import ringpull.cli.common.MirrorOption;
import ringpull.cli.common.Text;
import ringpull.core.config.Config;
import ringpull.core.config.ConfigException;
import ringpull.core.config.HostAndPort;
import ringpull.core.text.MountPoints;
import ringpull.core.text.SafeText;
import ringpull.host.setup.Bypass;
import ringpull.v1.SavingsReply;
import ringpull.v1.StatusReply;

/** {@code ringpull status}. */
@Command(
        name = "status",
        header = "Show whether the daemon is healthy and whether containerd uses it.",
        description = {
            "Prints what the daemon on this node reports about itself: where it listens, when a client last used its"
                    + " mirror, how full its store is, how many nodes it sees, how much origin traffic it and the ring"
                    + " have saved, and each problem with its fix. Exits with code 3 if there is a problem.",
            "",
            "Problems include every lasting reason why containerd or Docker pulls past the mirror. Run the command as"
                + " root to check files that the daemon cannot read. In a Kubernetes Pod, the advice refers to kubectl"
                + " and the chart's values.",
            "",
            "The line \"larger disk\" names a local disk that is at least four times as large as the store's. It is"
                    + " only a hint, so it does not change the exit code, and --json omits it."
        },
        footer = {
            "  ringpull status",
            "  ringpull status --everywhere",
            "  ringpull status --json | jq .problems",
            "",
            "Keys of --json: version, ready_since, ports [name, address], last_client_request_age_seconds (null:"
                + " none), store {directory, used_bytes, reserved_bytes, quota_bytes, available_bytes, limit_key,"
                + " default_quota_bytes, blobs_complete, blobs_partial}, members {alive, suspect, dead}, prefetch"
                + " [name, state (here, missing, failed), missing_bytes, note], policies [covers, mode, passed,"
                + " failed], problems, hasher, saved {nodes, nodes_counted, node {day {served_bytes, origin_bytes,"
                + " share}, week}, ring} (week is like day, and ring like node), unpacker {unpacked, declined} (null:"
                + " off), labels, last_containerd_request_age_seconds, last_verifier_request_age_seconds, downloads"
                + " [name, received_bytes, size_bytes, bytes_per_second] (empty for ordinary users), transports [name,"
                + " received_bytes, share] (from other nodes, in the last hour), filling_mounts [directory, source,"
                + " progress, error]",
            "",
            "Keys with --everywhere: nodes, nodes_answered, nodes_with_problems, problems and notes [id, summary,"
                    + " nodes, details [text, nodes], details_omitted], missed [node, reason, detail],"
                    + " stores [node, used_bytes, pinned_bytes, allowed_bytes] (all, the fullest first)"
        })
public final class StatusCommand extends ControlCommand {

    private static final int DOWNLOADS_MAX = 16;
    private static final String ALONE_IN_POD =
            "if the cluster has more nodes, check their Pods: kubectl get pods --all-namespaces -o"
                    + " wide -l app.kubernetes.io/name=ringpull";
    private static final String SETTINGS_IN_POD =
            "In the chart's values, [TABLE] KEY is config.TABLE.KEY, and [node] state is state."
                    + " Apply changes with helm upgrade. Commands for containerd run on the node.";
    private static final String ALONE = "to make a ring, run on each node: ringpull join";

    @Option(
            names = "--everywhere",
            description = "Show the problems of all nodes, grouped by type, with slow nodes and rate limits that delay"
                + " transfers, and the five fullest stores. Of those that are 90 percent full, the ones with the most"
                + " pinned content come first. Exits with code 3 if a node has a problem or does not answer.")
    private boolean everywhere;

    private final boolean terminal;
    private final boolean pod;
    private final Map<String, String> environment;

    /**
     * @param terminal whether to wrap long lines; other output is not wrapped, because programs search it
     * @param pod whether the command runs in a Kubernetes Pod
     */
    public StatusCommand(boolean terminal, boolean pod, Map<String, String> environment) {
        this.environment = environment;
        this.pod = pod;
        this.terminal = terminal;
    }

    @Override
    protected int ask(ControlClient daemon) throws CommandFailed {
        if (everywhere) {
            return RingReport.ask(daemon, json(), out(), err());
        }
        StatusReply status = status(daemon, socket(), pod);
        Optional<SavingsReply> savings = daemon.savings();
        Map<String, String> labels = labels(daemon);
        if (json()) {
            ObjectNode json = json(status);
            labels.forEach(json.putObject("labels")::put);
            savings.ifPresent(figures -> json.set("saved", SavingsReport.json(figures)));
            Json.print(out(), json);
        } else {
            print(status, labels, savings, out());
            if (pod && status.getProblemsCount() > 0) {
                out().println(SETTINGS_IN_POD);
            }
        }
        return status.getProblemsCount() == 0 ? ExitCode.DONE : ExitCode.ACTION_NEEDED;
    }

    private static Map<String, String> labels(ControlClient daemon) {
        try {
            return new TreeMap<>(daemon.labels());
        } catch (CommandFailed e) {
            return Map.of(); // an ordinary user
        }
    }

    /** Asks the daemon, and repeats its check of the container runtime, because root can read files that the daemon cannot. */
    public static StatusReply status(ControlClient daemon, Path socket, boolean pod) throws CommandFailed {
        StatusReply status = daemon.status();
        // A daemon with a non-standard socket is a second instance or a test.
        Optional<Config.Mirror> mirror = !pod && socket.equals(STANDARD_SOCKET) ? configuredMirror() : Optional.empty();
        if (mirror.isEmpty() || !mirror.get().checkRuntime()) {
            return status;
        }
        List<String> unknown = status.getPortsList().stream()
                .filter(port -> port.getName().equals("mirror"))
                .map(port -> HostAndPort.urlHere(
                        mirror.get().address(),
                        URI.create("http://" + port.getAddress()).getPort()))
                .flatMap(url -> new Bypass(url, mirror.get()::excludes).all().stream())
                .map(problem -> SafeText.line(problem.text()))
                .filter(problem -> !status.getProblemsList().contains(problem))
                .toList();
        return status.toBuilder().addAllProblems(unknown).build();
    }

    private static Optional<Config.Mirror> configuredMirror() {
        try {
            return Optional.of(MirrorOption.configuration(Optional.empty()).mirror());
        } catch (ConfigException e) {
            return Optional.empty(); // this user cannot read more than the daemon, or the daemon reports the file
        }
    }

    private void print(
            StatusReply status, Map<String, String> labels, Optional<SavingsReply> savings, PrintWriter out) {
        Instant since = Instant.ofEpochMilli(status.getReadySinceMs());
        out.println("version              " + status.getVersion());
        out.println("ready since          " + since + " (" + Text.age(Duration.between(since, Instant.now())) + ")");
        out.println("listens on           "
                + status.getPortsList().stream()
                        .map(port -> port.getName() + " " + port.getAddress())
                        .collect(Collectors.joining(", ")));
        if (!labels.isEmpty()) {
            out.println("labels               "
                    + labels.entrySet().stream().map(Object::toString).collect(Collectors.joining(", ")));
        }
        out.println("last client request  "
                + (status.hasLastClientRequestAgeMs()
                        ? Text.age(Duration.ofMillis(status.getLastClientRequestAgeMs())) + " ago"
                        : "none since the start, to the mirror"));
        if (pod) {
            printContainerd(status, out);
        }
        out.println("store                " + Text.bytes(status.getStoreUsedBytes()) + " used, "
                + Text.bytes(status.getStoreReservedBytes()) + " reserved, of "
                + Text.bytes(status.getStoreQuotaBytes()) + "; blobs: " + status.getBlobsComplete() + " complete, "
                + status.getBlobsPartial() + " partial");
        if (status.hasStoreAvailableBytes()) {
            out.println("space for mounts     " + Text.bytes(status.getStoreAvailableBytes())
                    + " more can be mounted or pinned, limited by " + limit(status, pod));
        }
        LargerDisk.find(status.getStoreDirectory(), pod).ifPresent(disk -> {
            String line = "larger disk          " + disk.hint(pod);
            out.println(terminal ? Text.wrapped(line) : line);
        });
        out.println("hasher               " + status.getHasher());
        int others = status.getMembersAlive() + status.getMembersSuspect() + status.getMembersDead() - 1;
        out.println("members              " + status.getMembersAlive() + " alive, " + status.getMembersSuspect()
                + " suspect, " + status.getMembersDead() + " dead or left"
                + (others > 0 ? "" : "; " + (pod ? ALONE_IN_POD : ALONE)));
        if (status.getTransportsCount() > 0) {
            out.println("transports           last hour: "
                    + status.getTransportsList().stream()
                            .map(each -> each.getName() + " " + Math.round(100 * each.getShare()) + " % ("
                                    + Text.bytes(each.getReceivedBytes()) + ")")
                            .collect(Collectors.joining(", ")));
        }
        savings.ifPresent(figures -> SavingsReport.print(figures, out));
        if (status.hasUnpacker()) {
            StatusReply.Unpacker layers = status.getUnpacker();
            out.println("unpacker             on; layers: " + layers.getUnpacked() + " unpacked, "
                    + layers.getDeclined() + " left to containerd");
        }
        printDownloads(status.getDownloadsList(), out);
        printFilling(status.getFillingMountsList(), out);
        printPrefetch(status.getPrefetchList(), out);
        for (StatusReply.Policy policy : status.getPoliciesList()) {
            out.println("policy               " + String.join(", ", policy.getCoversList()) + " (" + policy.getMode()
                    + "): " + policy.getPassed() + " checks passed, " + policy.getFailed() + " failed");
        }
        out.println("problems             " + (status.getProblemsCount() == 0 ? "none" : ""));
        for (String problem : status.getProblemsList()) {
            String line = "  - " + problem;
            out.println(terminal ? Text.wrapped(line) : line);
        }
    }

    /** A Pod cannot ask containerd for its configuration, so only requests confirm it. */
    private void printContainerd(StatusReply status, PrintWriter out) {
        String mirror = confirmation(status.hasLastContainerdRequestAgeMs(), status.getLastContainerdRequestAgeMs())
                + (status.hasLastContainerdRequestAgeMs()
                        ? ""
                        : ". If that changes nothing, suspect containerd's config_path: 2.1 and later ignores a list");
        out.println("containerd's mirror  " + (Bypass.isSwitchedOff(environment) ? "switched off" : mirror));
        if (status.getPoliciesCount() > 0 || status.hasLastVerifierRequestAgeMs()) {
            out.println("image verifier       "
                    + confirmation(status.hasLastVerifierRequestAgeMs(), status.getLastVerifierRequestAgeMs()));
        }
    }

    private static String confirmation(boolean isConfirmed, long ageMillis) {
        return isConfirmed
                ? "confirmed by a request " + Text.age(Duration.ofMillis(ageMillis)) + " ago"
                : "not confirmed: no request since the start. To check it, start a Pod with a new image on this node";
    }

    private static void printDownloads(List<StatusReply.Download> all, PrintWriter out) {
        if (all.isEmpty()) {
            return;
        }
        out.println("downloads            " + all.size() + " running"
                + (all.size() > DOWNLOADS_MAX ? "; --json lists all" : ""));
        all.stream()
                .limit(DOWNLOADS_MAX)
                .forEach(one -> out.println("  - " + SafeText.line(one.getName()) + ": " + progress(one)));
    }

    private static String progress(StatusReply.Download download) {
        return download.hasSizeBytes()
                ? Text.bytes(download.getReceivedBytes()) + " of " + Text.bytes(download.getSizeBytes()) + ", at "
                        + Text.bytes(download.getBytesPerSecond()) + "/s"
                : "waiting for a source";
    }

    private void printFilling(List<StatusReply.FillingMount> all, PrintWriter out) {
        if (all.isEmpty()) {
            return;
        }
        out.println("early mounts         " + all.size() + " incomplete");
        for (StatusReply.FillingMount mount : all) {
            String line = SafeText.line(MountPoints.label(mount.getDirectory()) + " (" + mount.getSource() + "): "
                    + (mount.getError().isEmpty() ? mount.getProgress() : "failing: " + mount.getError()));
            out.println(terminal ? Text.wrapped("  - " + line) : "  - " + line);
        }
    }

    /** Failed items are listed under problems instead. */
    private void printPrefetch(List<StatusReply.Prefetched> all, PrintWriter out) {
        if (all.isEmpty()) {
            return;
        }
        out.println("prefetch             "
                + all.stream().filter(item -> item.getState().equals("here")).count() + " of " + all.size() + " here");
        all.stream().filter(item -> item.getState().equals("missing")).forEach(item -> {
            String bytes = item.getMissingBytes() == 0 ? "" : ", " + Text.bytes(item.getMissingBytes());
            String line = "  - " + item.getName() + " is missing" + bytes
                    + (item.getNote().isEmpty() ? "" : ": " + item.getNote());
            out.println(terminal ? Text.wrapped(line) : line);
        });
    }

    private static String limit(StatusReply status, boolean pod) {
        String key = (pod ? "config.store." : "[store] ") + status.getStoreLimitKey();
        if (status.hasStoreDefaultQuotaBytes() && status.getStoreLimitKey().equals("quota")) {
            return "the default of " + key + ": beyond " + Text.bytes(status.getStoreDefaultQuotaBytes())
                    + ", a quarter of the disk stays free";
        }
        return key
                + (status.getStoreAvailableBytes() > status.getStoreQuotaBytes()
                        ? "; they may take more of the disk than cached blobs"
                        : "");
    }

    private static ObjectNode json(StatusReply status) {
        ObjectNode json = Json.of(status);
        nest(
                json,
                "store",
                "store_directory",
                "store_used_bytes",
                "store_reserved_bytes",
                "store_quota_bytes",
                "store_available_bytes",
                "store_limit_key",
                "store_default_quota_bytes",
                "blobs_complete",
                "blobs_partial");
        nest(json, "members", "members_alive", "members_suspect", "members_dead");
        return json;
    }

    /** Moves keys into an object of their own, where they do not repeat its name. */
    private static void nest(ObjectNode json, String name, String... keys) {
        ObjectNode inner = Json.object();
        for (String key : keys) {
            String prefix = name + "_";
            inner.set(key.startsWith(prefix) ? key.substring(prefix.length()) : key, json.remove(key));
        }
        json.set(name, inner);
    }
}
