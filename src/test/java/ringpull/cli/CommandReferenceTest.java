package ringpull.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Help.Ansi;
import picocli.CommandLine.IHelpSectionRenderer;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.UsageMessageSpec;
import picocli.CommandLine.Spec;
import ringpull.GeneratedPage;
import ringpull.api.client.ExitCode;
import ringpull.demo.DemoCommand;

/** docs/reference/commands.md has the current help of every command. */
class CommandReferenceTest {
    /** An option is listed once if this many commands have it with the same description. */
    private static final int COMMON_FROM = 5;

    /** Registers itself as a command, to get access to the others. */
    @Command(name = "reference", hidden = true)
    static final class Reference implements Runnable {
        private List<CommandLine> commands = List.of();

        @Spec
        private CommandSpec spec = CommandSpec.create();

        @Override
        public void run() {
            commands = subcommands(spec.root()).toList();
        }

        private static Stream<CommandLine> subcommands(CommandSpec parent) {
            return parent.subcommands().entrySet().stream()
                    .sorted(Map.Entry.comparingByKey())
                    .map(Map.Entry::getValue)
                    .filter(command -> !command.getCommandSpec().usageMessage().hidden())
                    .flatMap(command -> Stream.concat(Stream.of(command), subcommands(command.getCommandSpec())));
        }

        String page() {
            StringBuilder codes = new StringBuilder();
            ExitCode.manual().forEach((code, meaning) -> codes.append("| %s | %s |\n".formatted(code, meaning)));
            List<String> common = commonOptions();
            List<CommandLine> internal =
                    commands.stream().filter(Reference::isInternal).toList();
            List<CommandLine> usual =
                    commands.stream().filter(command -> !isInternal(command)).toList();
            return """
                # Commands

                %s `ringpull COMMAND --help` and `man ringpull-COMMAND` show the same text, and `-h` a summary.
                `ringpull list` is another name for `ringpull ls`, and `ringpull version` for `ringpull --version`.
                The commands that systemd and Kubernetes start are [at the end](#internal-commands).

                %s
                ## Common options

                A command takes such an option if its synopsis shows it. A command that gives it another meaning lists it again.

                | option | meaning |
                |---|---|
                %s
                ## Exit codes

                | code | meaning |
                |---|---|
                %s
                ## Commands for users
                %s
                ## Internal commands

                The package's systemd units and the Helm chart start these commands. You need their options only to change a unit,
                or to run a service by hand.

                %s%s\
                """.formatted(
                            GeneratedPage.NOTICE,
                            index(usual),
                            String.join("", common),
                            codes,
                            manuals(usual, common),
                            index(internal),
                            manuals(internal, common));
        }

        private static boolean isInternal(CommandLine command) {
            String name = command.getCommandName();
            return CommandList.SERVICES.contains(name) || name.equals("verifier-check");
        }

        /** Returns the table rows of the common options. */
        private List<String> commonOptions() {
            List<String> all = commands.stream()
                    .flatMap(command -> command.getCommandSpec().options().stream())
                    .filter(option -> !option.hidden())
                    .map(Reference::row)
                    .toList();
            return all.stream()
                    .distinct()
                    .filter(row -> Collections.frequency(all, row) >= COMMON_FROM)
                    .sorted()
                    .toList();
        }

        private static String row(OptionSpec option) {
            String value = option.arity().max() == 0 ? "" : "=" + option.paramLabel();
            return "| `%s%s` | %s |\n"
                    .formatted(
                            String.join(", ", option.names()),
                            value,
                            String.join(" ", option.description()).replace("listed below", "listed with each command"));
        }

        private static String purpose(CommandLine command) {
            return String.join(" ", command.getCommandSpec().usageMessage().header());
        }

        private static String index(List<CommandLine> commands) {
            StringBuilder table = new StringBuilder("| command | purpose |\n|---|---|\n");
            for (CommandLine command : commands) {
                CommandSpec described = command.getCommandSpec();
                table.append("| [`%s`](#%s) | %s |\n"
                        .formatted(described.qualifiedName(), described.qualifiedName("-"), purpose(command)));
            }
            return table.toString();
        }

        private static String manuals(List<CommandLine> commands, List<String> common) {
            return commands.stream().map(command -> manual(command, common)).collect(Collectors.joining());
        }

        private static String manual(CommandLine command, List<String> common) {
            CommandSpec described = command.getCommandSpec();
            List<OptionSpec> own = described.options().stream()
                    .filter(option -> !option.hidden() && !common.contains(row(option)))
                    .toList();
            Map<String, IHelpSectionRenderer> sections = command.getHelpSectionMap();
            sections.keySet()
                    .removeAll(List.of(
                            UsageMessageSpec.SECTION_KEY_HEADER,
                            UsageMessageSpec.SECTION_KEY_EXIT_CODE_LIST_HEADING,
                            UsageMessageSpec.SECTION_KEY_EXIT_CODE_LIST));
            sections.put(
                    UsageMessageSpec.SECTION_KEY_OPTION_LIST,
                    help -> help.optionListExcludingGroups(own) + help.optionListGroupSections());
            if (own.isEmpty()) {
                sections.remove(UsageMessageSpec.SECTION_KEY_OPTION_LIST_HEADING);
            }
            return "\n### %s\n\n%s\n\n```\n%s\n```\n"
                    .formatted(
                            described.qualifiedName(),
                            purpose(command),
                            command.getUsageMessage(Ansi.OFF).strip().replaceAll("(?m) +$", ""));
        }
    }

    @Test
    void thePageIsCurrent() throws IOException {
        Reference reference = new Reference();
        StringWriter output = new StringWriter();
        Streams streams = new Streams(new PrintWriter(output), new PrintWriter(output), false, false);

        int exitCode =
                CommandLineApp.run(new String[] {"reference"}, Ran.NO_STARTER, streams, new DemoCommand(), reference);

        assertThat(exitCode).as("%s", output).isZero();
        GeneratedPage.check("docs/reference/commands.md", reference.page());
    }
}
