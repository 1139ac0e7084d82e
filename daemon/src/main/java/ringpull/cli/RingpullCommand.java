package ringpull.cli;

import picocli.CommandLine.Command;
import ringpull.cli.common.CommandGroup;

/** The root of all commands. */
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
final class RingpullCommand extends CommandGroup {}
