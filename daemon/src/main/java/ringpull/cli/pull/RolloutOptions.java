package ringpull.cli.pull;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.List;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.ControlCommand;
import ringpull.cli.common.Json;
import ringpull.cli.common.MissedNodes;
import ringpull.cli.common.NameArgument;
import ringpull.cli.common.NodesOption;
import ringpull.cli.common.Text;
import ringpull.core.config.Units;
import ringpull.v1.PinRequest;
import ringpull.v1.RolloutEvent;
import ringpull.v1.RolloutRequest;
import ringpull.v1.TaskOptions;
import ringpull.volume.pull.PullTarget;

/** The options with which {@code pull} and {@code pin} put content on many nodes. */
final class RolloutOptions {
    static final String HELP =
            "With --everywhere or --on, this node resolves the name once, and the selected nodes download that version"
                + " together. Exit code 0 means that each of them has all of it. Otherwise the command names the"
                + " others, by cause; run it again to continue. Nodes stop within a minute if you interrupt it. Your"
                + " token or login stays on this node, so private content passes through its store.";

    static final String KEYS = "With --everywhere or --on, the keys are: contents [name, version, size_bytes, private,"
        + " note, container_image], unpacked, failed [name, reason, detail] (names that were left out), selected,"
        + " done, nodes (that have all of it), lacking (with --dry-run: that would download it), left (that have left"
        + " the ring), missing_bytes, downloaded_bytes, seconds, dry_run, "
            + NodesOption.MISSED_KEYS + "; further reasons are full, paused, drained, policy, unpack and timeout";

    /** The control socket takes requests of 64 KiB. */
    private static final int REQUEST_BYTES_MAX = 63 << 10;

    @Mixin
    private NodesOption nodes = new NodesOption();

    @Option(
            names = "--timeout",
            paramLabel = "TIME",
            description =
                    "With --everywhere or --on: when to stop waiting for nodes, such as 90s or 2h. Default: never.")
    private String timeout = "";

    @Option(
            names = "--dry-run",
            description = "With --everywhere or --on: show which nodes would download how much, and which could not.")
    private boolean dryRun;

    /** When the command began. It may download files before it sends its request. */
    private final long startNanos = System.nanoTime();

    boolean isWanted() throws CommandFailed {
        if (!nodes.isWanted() && (dryRun || !timeout.isEmpty())) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "--timeout and --dry-run need --everywhere or --on");
        }
        return nodes.isWanted();
    }

    boolean isDryRun() {
        return dryRun;
    }

    /** Checks the options, and returns a request without names. */
    RolloutRequest.Builder request(ControlClient daemon, TaskOptions.Builder options) throws CommandFailed {
        return RolloutRequest.newBuilder()
                .setOn(nodes.selector())
                .setTimeoutMillis(timeoutMillis())
                .setOptions(options.setDryRun(dryRun));
    }

    static RolloutRequest.Name.Builder name(PullTarget target) {
        return RolloutRequest.Name.newBuilder().setName(target.reference().text());
    }

    /** Content that is complete on this node. */
    static RolloutRequest.Name.Builder stored(PinRequest content) {
        return RolloutRequest.Name.newBuilder()
                .setIsStored(true)
                .setName(content.getName())
                .setVersion(content.getVersion());
    }

    private long timeoutMillis() throws CommandFailed {
        return timeout.isEmpty()
                ? 0
                : Units.nanoseconds(timeout)
                        .map(nanos -> (long) (nanos.doubleValue() / 1e6))
                        .filter(millis ->
                                millis > 0 && millis <= Duration.ofDays(365).toMillis())
                        .orElseThrow(() -> new CommandFailed(
                                ExitCode.WRONG_USAGE, "--timeout takes a number and a unit, such as 90s, 10m or 2h"));
    }

    /** Runs the rollout, prints its result, and returns the exit code. */
    int run(
            ControlCommand command,
            ControlClient daemon,
            RolloutRequest withoutLogins,
            List<PullTarget> targets,
            boolean terminal)
            throws CommandFailed {
        RolloutRequest request = daemon.withLogins(withoutLogins, REQUEST_BYTES_MAX);
        if (request.getSerializedSize() > REQUEST_BYTES_MAX) {
            throw new CommandFailed(
                    ExitCode.WRONG_USAGE,
                    request.getNamesCount() + " names are too many for one command: divide them among several");
        }
        long spentMillis = Duration.ofNanos(System.nanoTime() - startNanos).toMillis();
        long leftMillis = request.getTimeoutMillis() == 0 ? 0 : Math.max(1, request.getTimeoutMillis() - spentMillis);
        RolloutView view = new RolloutView(command.out(), terminal, System::nanoTime);
        RolloutEvent end;
        try {
            end = daemon.rollOut(
                    request.toBuilder()
                            .setTimeoutMillis(leftMillis)
                            .setKeepsGoing(request.getNamesCount() > 1)
                            .build(),
                    command.json() || dryRun ? _ -> {} : view::show);
        } catch (CommandFailed e) {
            PullTarget first = targets.getFirst();
            throw targets.size() > 1
                    ? e
                    : e.with(first.advice(e, !request.getHubToken().isEmpty())
                            + NameArgument.hint(daemon, first.name()));
        } finally {
            view.erase();
        }
        if (end.getMissedCount() + end.getFailedCount() > 0) {
            daemon.checkRunning(); // a daemon that is leaving its ring misses nodes
        }
        Duration time = Duration.ofNanos(System.nanoTime() - startNanos);
        if (command.json()) {
            ObjectNode json =
                    Json.of(end).put("seconds", time.toMillis() / 1000.0).put("dry_run", dryRun);
            Json.print(command.out(), json.remove(List.of("final", "slowest")));
        } else {
            view.summarize(end, request.getOptions(), time);
        }
        end.getContentsList().stream()
                .filter(content -> !content.getNote().isEmpty())
                .forEach(content -> command.err().println("ringpull: " + content.getNote()));
        MissedNodes.print(end.getMissedList(), command.err());
        for (RolloutEvent.Failure name : end.getFailedList()) {
            CommandFailed failure = new CommandFailed(ExitCode.FAILED, name.getReason(), name.getDetail());
            String advice = targets.stream()
                    .filter(target ->
                            !target.isFile() && target.reference().text().equals(name.getName()))
                    .map(target -> target.advice(failure, !request.getHubToken().isEmpty()))
                    .findAny()
                    .orElse("");
            command.err().println(Text.printable("ringpull: " + name.getName() + ": " + name.getDetail() + advice));
        }
        if (request.getOptions().getUnpack() && !end.getUnpacked()) {
            throw new CommandFailed(
                    ExitCode.FAILED,
                    "the running daemon does not know --unpack because it is of another version: restart it");
        }
        return end.getMissedCount() + end.getFailedCount() == 0 ? ExitCode.DONE : ExitCode.FAILED;
    }
}
