package ringpull.cli.inspect;

import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.Json;
import ringpull.cli.common.Table;
import ringpull.cli.common.Text;
import ringpull.v1.TraceReply;
import ringpull.v1.TraceRequest;
import ringpull.v1.TraceSource;

/** {@code ringpull trace}. */
@Command(
        name = "trace",
        header = "Show where a blob's bytes came from and what failed on the way.",
        description = {
            "Lists this daemon's recent events for a blob, or for all blobs of an image or a model. The oldest event"
                    + " comes first. The events are answers to clients, members and registries that delivered bytes,"
                    + " bytes reused from older blobs,"
                    + " fallbacks with their reasons, and verification results. The daemon keeps its last 4096"
                    + " events since it started.",
            "",
            "A second table has the bytes, time and rate of each source, and says why bytes came from the origin.",
            "",
            BlobQueryCommand.PRIVATE_HELP,
            "",
            "If the registry is refused or cannot be reached, the events are the answers that clients got for the"
                    + " image's name. Exits with code 5 if there is no event."
        },
        footer = {
            "  ringpull trace sha256:4bc453b53cb3...",
            "  ringpull trace registry.example/team/image:tag",
            "  ringpull trace hf://Qwen/Qwen3-8B/config.json",
            "  ringpull trace --everywhere hf://Qwen/Qwen3-8B",
            "",
            "Keys of --json: image (or model; empty for a digest), root, note, entries [at, file (of a model), digest,"
                + " event, source, bytes, detail], sources [kind (peer, origin), name, bytes, duration_micros,"
                + " bytes_per_second, reason, holders]. With --everywhere: image, root, size_bytes, nodes_total,"
                + " nodes_downloaded, origin_bytes, peer_bytes, reasons [reason, bytes, nodes, holders],"
                + " slowest_receivers and slowest_senders [node, bytes, duration_micros, bytes_per_second],"
                + " median_receiver_bytes_per_second, median_sender_bytes_per_second, without_download, missed [node,"
                + " reason, detail]"
        })
public final class TraceCommand extends BlobQueryCommand {
    private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("uuuu-MM-dd HH:mm:ss.SSS", Locale.ROOT);
    private static final int BRIEF_CHARS = "sha256:".length() + 12;

    @Option(
            names = "--everywhere",
            description = "Sum up the downloads of all nodes: how many copies the origin sent and why, the slowest"
                    + " nodes, and those that downloaded nothing. Needs a ring with a secret or certificates. Exits"
                    + " with code 3 if a node does not answer.")
    private boolean everywhere;

    public TraceCommand() {
        this(System.getenv());
    }

    public TraceCommand(Map<String, String> environment) {
        super(environment);
    }

    @Override
    protected int ask(ControlClient daemon) throws CommandFailed {
        if (everywhere) {
            return askEverywhere(daemon);
        }
        TraceReply reply = query(
                daemon,
                request -> daemon.trace(TraceRequest.newBuilder()
                        .setReference(request.getReference())
                        .setPlatform(request.getPlatform())
                        .setHubToken(request.getHubToken())
                        .setDockerConfig(request.getDockerConfig())
                        .setHasCredentialHelper(request.getHasCredentialHelper())
                        .build()));
        boolean isKnown = reply.getEntriesCount() > 0 || reply.getSourcesCount() > 0;
        if (json()) {
            Json.print(out(), Json.of(reply));
        } else if (isKnown) {
            print(reply);
        }
        if (!isKnown) {
            throw new CommandFailed(
                    ExitCode.NOT_FOUND,
                    "this daemon remembers nothing about " + reference() + ": "
                            + (reply.getNote().isEmpty() ? "it has no recent events" : reply.getNote()));
        }
        return ExitCode.DONE;
    }

    private int askEverywhere(ControlClient daemon) throws CommandFailed {
        RingTraceReport report = RingTraceReport.ask(daemon, query(daemon, daemon::holders));
        if (json()) {
            Json.print(out(), report.json());
        } else {
            report.print(out());
        }
        report.warnings(err());
        if (report.trace().getMissedCount() > 0) {
            return ExitCode.ACTION_NEEDED;
        }
        if (report.trace().getNodesDownloaded() == 0) {
            throw new CommandFailed(ExitCode.NOT_FOUND, "no node remembers a download of " + reference());
        }
        return ExitCode.DONE;
    }

    private void print(TraceReply reply) {
        boolean resolved = !reply.getImage().isEmpty() && !reply.getRoot().isEmpty();
        out().println(reply.getImage() + (resolved ? " is " : "") + reply.getRoot());
        if (!reply.getNote().isEmpty()) {
            out().println(reply.getNote());
        }
        boolean hasFiles = reply.getEntriesList().stream()
                .anyMatch(entry -> !entry.getFile().isEmpty());
        Table table = new Table("TIME", hasFiles ? "FILE" : "BLOB", "EVENT", "SOURCE", "BYTES", "DETAIL");
        for (TraceReply.Entry entry : reply.getEntriesList()) {
            String digest = entry.getDigest();
            table.row(
                    TIME.format(Instant.ofEpochMilli(entry.getAtMs()).atZone(ZoneId.systemDefault())),
                    entry.getFile().isEmpty()
                            ? Text.orDash(digest.substring(0, Math.min(digest.length(), BRIEF_CHARS)))
                            : entry.getFile(),
                    entry.getEvent(),
                    Text.orDash(entry.getSource()),
                    entry.getBytes() == 0 ? "-" : Text.bytes(entry.getBytes()),
                    Text.orDash(entry.getDetail()));
        }
        table.print(out());
        if (reply.getSourcesCount() > 0) {
            out().println();
            printSources(reply.getSourcesList());
        }
    }

    private void printSources(List<TraceSource> sources) {
        Table table = new Table("FROM", "SOURCE", "BYTES", "TIME", "RATE", "WHY FROM THE ORIGIN");
        for (TraceSource source : sources) {
            table.row(
                    source.getKind(),
                    source.getName(),
                    Text.bytes(source.getBytes()),
                    String.format(Locale.ROOT, "%.2f s", source.getDurationMicros() / 1e6),
                    RingTraceReport.rate(source.getBytesPerSecond()),
                    source.getReason().isEmpty()
                            ? "-"
                            : source.getReason() + ": "
                                    + RingTraceReport.why(source.getReason(), source.getHoldersList()));
        }
        table.print(out());
    }
}
