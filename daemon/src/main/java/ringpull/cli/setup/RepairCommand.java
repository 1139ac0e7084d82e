package ringpull.cli.setup;

import picocli.CommandLine.Command;
import ringpull.cli.common.CommandGroup;

/** {@code ringpull repair}. */
@Command(
        name = "repair",
        header = "Discard a client's damaged partial downloads.",
        description = {"Finds partial downloads that make every further pull fail, and discards them."},
        footer = {"  sudo ringpull repair containerd"})
public final class RepairCommand extends CommandGroup {}
