package ringpull.cli;

import picocli.CommandLine.Command;

/** {@code ringpull repair}. */
@Command(
        name = "repair",
        header = "Discard a client's damaged partial downloads.",
        description = {"Finds partial downloads that make every further pull fail, and discards them."},
        footer = {"  sudo ringpull repair containerd"})
final class RepairCommand extends CommandGroup {}
