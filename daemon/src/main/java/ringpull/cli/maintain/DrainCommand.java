package ringpull.cli.maintain;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.ControlCommand;
import ringpull.cli.common.Json;
import ringpull.cli.common.Text;
import ringpull.core.config.Units;
import ringpull.v1.DrainEvent;
import ringpull.v1.DrainRequest;

/** {@code ringpull drain}. */
@Command(
        name = "drain",
        header = "Hand this node's content to other nodes, before it is removed.",
        description = {
            "Has other nodes download what only this node holds, and pin what ringpull pin or add has pinned here,"
                    + " including published versions. They also get the records that they need in an outage. Nothing is"
                    + " removed from this node. The ring needs a secret or certificates.",
            "",
            "From then on until ringpull resume, the node coordinates no downloads, prefetches nothing, and takes over"
                + " nothing from other nodes. They stop reading from it what they have elsewhere. Its own clients are"
                + " still served.",
            "",
            "Pins and content without an origin go first, also if they are added meanwhile. If any of them cannot be"
                + " saved, the command lists it and exits with code 1. It can be run again. The cache follows, as far"
                + " as other nodes have space for it.",
            "",
            "With the Helm chart's drain.onCordon, a cordon starts a handover, and the node keeps all its work. --wait"
                    + " repeats that handover for what the node has now, and waits for it."
        },
        footer = {
            "  ringpull drain",
            "  ringpull drain --timeout 1h",
            "  ringpull drain --wait",
            "",
            "Keys of --json, printed at the end: total_bytes, safe_bytes, copied_bytes, unsaved_total, unsaved [name,"
                    + " size_bytes, reason], left_bytes (of the cache), left_reason"
        })
public final class DrainCommand extends ControlCommand {
    private static final long LINE_EVERY_NANOS = TimeUnit.SECONDS.toNanos(2);

    @Option(names = "--timeout", paramLabel = "TIME", description = "When to give up, such as 90s or 2h. Default: 10m.")
    private String timeout = "10m";

    @Option(names = "--until-restart", description = "Also resume when the daemon starts again.")
    private boolean untilRestart;

    @Option(names = "--wait", description = "Wait for the handover of this node's cordon, instead of draining it.")
    private boolean waits;

    @Option(
            names = "--if-cordoned",
            description =
                    "With --wait: succeed at once if the node is not cordoned. If it is being removed, keep trying"
                            + " until --timeout while content without an origin has no other copy. Exits with code 4"
                            + " if the daemon cannot see its Node.")
    private boolean ifCordoned;

    private DrainEvent last = DrainEvent.getDefaultInstance();
    private long lineAtNanos = System.nanoTime();

    @Override
    protected void beforeConnecting() throws CommandFailed {
        if (waits ? untilRestart : ifCordoned) {
            throw new CommandFailed(
                    ExitCode.WRONG_USAGE, "--if-cordoned needs --wait, and --until-restart cannot be used with it");
        }
    }

    @Override
    protected int ask(ControlClient daemon) throws CommandFailed {
        daemon.drain(
                DrainRequest.newBuilder()
                        .setTimeoutSeconds(waits ? 0 : timeoutSeconds())
                        .setWaitSeconds(waits ? timeoutSeconds() : 0)
                        .setIfCordoned(ifCordoned)
                        .setUntilRestart(untilRestart)
                        .build(),
                this::show);
        boolean isDone = last.getFinal() && last.getUnsavedTotal() == 0;
        if (json()) {
            ObjectNode json = Json.of(last);
            json.remove("final");
            Json.print(out(), json);
        } else {
            String success = waits ? "handed over: " : "drained: ";
            out().println((isDone ? success : "drain failed: ") + figures());
        }
        if (last.getLeftBytes() > 0) {
            err().println("ringpull: " + Text.bytes(last.getLeftBytes()) + " of the cache stay behind: "
                    + last.getLeftReason());
        }
        last.getUnsavedList()
                .forEach(item -> err().println("ringpull: not saved: " + item.getName() + " ("
                        + Text.bytes(item.getSizeBytes()) + "): " + item.getReason()));
        if (last.getUnsavedTotal() > last.getUnsavedCount()) {
            err().println("ringpull: not saved: " + (last.getUnsavedTotal() - last.getUnsavedCount()) + " more");
        }
        return isDone ? ExitCode.DONE : ExitCode.FAILED;
    }

    private int timeoutSeconds() throws CommandFailed {
        return Units.nanoseconds(timeout)
                .map(nanos -> (int) (nanos.doubleValue() / 1e9))
                .orElseThrow(() -> new CommandFailed(
                        ExitCode.WRONG_USAGE, "--timeout takes a number and a unit, such as 90s, 10m or 2h"));
    }

    private void show(DrainEvent event) {
        last = event;
        if (!json() && !event.getFinal() && System.nanoTime() - lineAtNanos >= LINE_EVERY_NANOS) {
            lineAtNanos = System.nanoTime();
            out().println(figures());
        }
    }

    private String figures() {
        return Text.bytes(last.getSafeBytes()) + " of " + Text.bytes(last.getTotalBytes())
                + " are safe on other nodes; " + Text.bytes(last.getCopiedBytes()) + " were copied";
    }
}
