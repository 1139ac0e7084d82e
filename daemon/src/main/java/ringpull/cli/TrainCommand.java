package ringpull.cli;

import java.util.concurrent.Callable;
import picocli.CommandLine.Command;

/** {@code ringpull train}: its manual. The work is done by the script that starts this program, before it does. */
@Command(
        name = "train",
        header = "Make the daemon and the commands start faster.",
        description = {
            "Runs a small demonstration on loopback, and records which classes and which code it needs, in two"
                    + " files beside ringpull.jar. With them everything starts in about half the time.",
            "",
            "Run this once after each update of Ringpull or Java, as the user who owns the program. It takes some"
                + " seconds. Files that do not fit any more are ignored. Exits with code 1 if the files could not be"
                + " recorded."
        },
        footer = {"  sudo ringpull train"})
final class TrainCommand implements Callable<Integer> {
    @Override
    public Integer call() throws CommandFailed {
        throw new CommandFailed(
                ExitCode.WRONG_USAGE, "only the script ringpull can do this, without further words: ringpull train");
    }
}
