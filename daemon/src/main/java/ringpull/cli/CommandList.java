package ringpull.cli;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Help;
import picocli.CommandLine.Help.Column;
import picocli.CommandLine.Help.TextTable;

/** The list of commands in {@code ringpull --help}, grouped by task. */
final class CommandList {
    /** The title above commands that are in no group. */
    static final String UNGROUPED = "Other commands";

    /** The commands that users do not run themselves. */
    static final List<String> SERVICES = List.of("daemon", "helper", "unpacker", "csi", "untaint", "await-daemonset");

    private static final int NAME_WIDTH = 14;

    private record Group(String title, List<String> names) {}

    private static final List<Group> GROUPS = List.of(
            new Group("Try and set up", List.of("demo", "secret", "join", "leave", "setup", "pki", "train")),
            new Group(
                    "Get and keep images and models",
                    List.of("pull", "add", "tag", "mount", "unmount", "ls", "pin", "unpin", "rm")),
            new Group(
                    "Inspect and troubleshoot",
                    List.of("status", "members", "holders", "trace", "ring", "verify", "doctor", "repair")),
            new Group("Maintain a node", List.of("reload", "pause", "drain", "resume")),
            new Group("Services, started by systemd or Kubernetes", SERVICES));

    private CommandList() {}

    static String render(Help help) {
        Map<String, Help> remaining = new LinkedHashMap<>(help.subcommands());
        StringBuilder text = new StringBuilder();
        for (Group group : GROUPS) {
            append(text, help, group.title(), group.names(), remaining);
        }
        append(text, help, UNGROUPED, List.copyOf(remaining.keySet()), remaining);
        return text.toString();
    }

    /** Appends one group, and removes its commands from {@code remaining}. An empty group is left out. */
    private static void append(
            StringBuilder text, Help help, String title, List<String> names, Map<String, Help> remaining) {
        int width = help.commandSpec().usageMessage().width();
        TextTable table = TextTable.forColumns(
                help.colorScheme(),
                new Column(NAME_WIDTH, 4, Column.Overflow.SPAN),
                new Column(width - NAME_WIDTH, 0, Column.Overflow.WRAP));
        table.indentWrappedLines = 0;
        for (String name : names) {
            Help command = remaining.remove(name);
            if (command != null) {
                String purpose =
                        String.join(" ", command.commandSpec().usageMessage().header());
                table.addRowValues(
                        command.commandNamesText(", "), help.colorScheme().text(purpose));
            }
        }
        if (table.rowCount() > 0) {
            text.append(text.isEmpty() ? "" : "\n")
                    .append("  ")
                    .append(title)
                    .append('\n')
                    .append(table);
        }
    }
}
