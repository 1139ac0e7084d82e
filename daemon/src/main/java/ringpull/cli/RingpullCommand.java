package ringpull.cli;

import java.io.PrintWriter;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.CommandOutput;

/** The root of all commands. By itself, it lists those for users. */
@Command(
        name = "ringpull",
        description = {
            "Share container layers and model files between the nodes of a cluster.",
            "",
            "Ringpull runs as one daemon per node. containerd uses it as a registry mirror on localhost. The daemon"
                    + " downloads blobs from other nodes that have them, or else from the registry. It streams a"
                    + " blob while it arrives, and sends the last chunk only after it has verified the blob's"
                    + " SHA-256 digest. The nodes that share blobs are called a ring. Most other commands query the"
                    + " local daemon over its control socket."
        },
        footer = {
            "  ringpull status",
            "  ringpull holders registry.example/team/image:tag",
            "  ringpull pull registry.example/team/image:tag",
            "",
            "Each command has its own manual: ringpull COMMAND --help",
            "For a summary of its options: ringpull COMMAND -h",
            "\"list\" is another name for ls, and \"version\" for --version."
        })
final class RingpullCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Override
    public Integer call() {
        PrintWriter err = CommandOutput.unfiltered(spec.commandLine().getErr());
        err.println("Usage: ringpull COMMAND [OPTION]...\n");
        err.println(CommandList.renderForUsers(spec.commandLine().getHelp()));
        err.println("See: ringpull COMMAND --help, or ringpull --help for all commands");
        return ExitCode.WRONG_USAGE;
    }
}
