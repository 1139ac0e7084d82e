package ringpull.cli.maintain;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.ControlCommand;
import ringpull.cli.common.Json;
import ringpull.core.config.Units;
import ringpull.v1.PauseReply;
import ringpull.v1.PauseRequest;

/** {@code ringpull pause}. */
@Command(
        name = "pause",
        header = "Stop serving other nodes, and stop background work.",
        description = {
            "Other nodes then download from other holders or from the origin. They read from this node only what they"
                + " can get nowhere else. Prefetching, scrubbing and the scans of shared files wait. Running transfers"
                + " finish, and this node's own clients are still served.",
            "",
            "The pause lasts until ringpull resume or the time of --for, also across restarts. Run the command again"
                    + " to change its end."
        },
        footer = {"  ringpull pause --for 1h", "", "Keys of --json: until (null without --for)"})
public final class PauseCommand extends ControlCommand {
    @Option(names = "--for", paramLabel = "TIME", description = "Resume after this time, such as 90s, 30m or 2d.")
    private Optional<String> length = Optional.empty();

    @Override
    protected int ask(ControlClient daemon) throws CommandFailed {
        PauseRequest.Builder request = PauseRequest.newBuilder();
        if (length.isPresent()) {
            request.setSeconds(Units.nanoseconds(length.get())
                    .map(nanos -> (long) (nanos.doubleValue() / 1e9))
                    .orElseThrow(() -> new CommandFailed(
                            ExitCode.WRONG_USAGE, "--for takes a number and a unit, such as 90s, 10m or 2h")));
        }
        PauseReply reply = daemon.pause(request.build());
        if (json()) {
            Json.print(out(), Json.of(reply));
        } else {
            out().println("paused until "
                    + (reply.hasUntilMs()
                            ? Instant.ofEpochMilli(reply.getUntilMs()).truncatedTo(ChronoUnit.SECONDS)
                            : "ringpull resume"));
        }
        return ExitCode.DONE;
    }
}
