package ringpull.cli.maintain;

import picocli.CommandLine.Command;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.ControlCommand;
import ringpull.cli.common.Json;
import ringpull.v1.ResumeReply;

/** {@code ringpull resume}. */
@Command(
        name = "resume",
        header = "Let a drained or paused node work for other nodes again.",
        description =
                "Ends the state that ringpull drain or ringpull pause began. The copies and pins that other nodes took"
                        + " over stay there.",
        footer = {"  ringpull resume", "", "Keys of --json: was_drained, was_paused"})
public final class ResumeCommand extends ControlCommand {
    @Override
    protected int ask(ControlClient daemon) throws CommandFailed {
        ResumeReply reply = daemon.resume();
        if (json()) {
            Json.print(out(), Json.of(reply));
        } else {
            out().println(
                            reply.getWasDrained() || reply.getWasPaused()
                                    ? "this node works for other nodes again"
                                    : "this node was not drained or paused");
        }
        return ExitCode.DONE;
    }
}
