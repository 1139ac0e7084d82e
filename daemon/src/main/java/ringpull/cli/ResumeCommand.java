package ringpull.cli;

import picocli.CommandLine.Command;
import ringpull.v1.ResumeReply;

/** {@code ringpull resume}. */
@Command(
        name = "resume",
        header = "Let a drained node work for other nodes again.",
        description =
                "Ends the state that ringpull drain began. The copies and pins that other nodes took over stay there.",
        footer = {"  ringpull resume", "", "Keys of --json: was_drained"})
final class ResumeCommand extends ControlCommand {
    @Override
    int ask(ControlClient daemon) throws CommandFailed {
        ResumeReply reply = daemon.resume();
        if (json()) {
            Json.print(out(), Json.of(reply));
        } else {
            out().println(
                            reply.getWasDrained()
                                    ? "this node works for other nodes again"
                                    : "this node was not drained");
        }
        return ExitCode.DONE;
    }
}
