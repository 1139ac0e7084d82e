package ringpull.cli.setup;

import picocli.CommandLine.Command;
import ringpull.cli.common.CommandGroup;

/** {@code ringpull setup}. */
@Command(
        name = "setup",
        header = "Configure a client on this node to use the mirror.",
        description = {"Writes the client's configuration where that is safe, and prints any remaining manual steps."},
        footer = {
            "  ringpull setup containerd",
            "  ringpull setup docker",
            "  ringpull setup podman docker.io",
            "  ringpull setup pyxis",
            "  ringpull setup stargz docker.io",
            "  ringpull setup soci docker.io"
        })
public final class SetupCommand extends CommandGroup {}
