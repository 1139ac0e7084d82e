package ringpull;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import ringpull.cli.service.ImporterCommand;
import ringpull.core.blob.Reason;
import ringpull.core.text.ProblemType;

/**
 * Nothing that a release has offered may go. The current interface is read from files that other tests compare with the program:
 * {@code CommandReferenceTest}, {@code ChartKeysTest} and {@code MetricTest}. The keys of {@code --json} are those in the help;
 * {@code DaemonJsonTest} and {@code HostJsonTest} check their nesting.
 * For a release, {@code -Dreleased=add} adds it to the list.
 */
class ReleasedInterfaceTest {
    private static final Path ROOT = Path.of(System.getProperty("ringpull.root", "."));
    private static final Path LIST = ROOT.resolve("src/test/resources/released-interface.txt");

    /** A word with an underscore, or one that is a whole item of a list. */
    private static final String JSON_KEY =
            "\\w+_\\w+|(?<=[,:]\\s|[(\\[{]|\\s(?:and|also|are)\\s)[a-z]\\w*(?=\\s*[,;.()\\[\\]{}]|\\sand\\s|\n\n"
                    + "|\\s*\\z)";

    @Test
    void everyReleasedEntryStillExists() throws IOException {
        Set<String> current = new TreeSet<>();
        addCommands(current);
        addSettings(current);
        // This command is hidden, but installed scripts call it.
        new CommandLine(new ImporterCommand(Optional.empty()))
                .getCommandSpec()
                .optionsMap()
                .keySet()
                .forEach(name -> current.add("option importer " + name));
        for (MatchResult row : find(
                "(?m)^\\| `(\\w+)`(?: \\| [^|]*){2}\\|([^|]*)",
                Files.readString(ROOT.resolve("docs/reference/metrics.md")))) {
            String metric = "metric " + row.group(1);
            current.add(metric);
            find("\\w+", row.group(2)).forEach(label -> current.add(metric + " " + label.group()));
        }
        Stream.of(ProblemType.values()).forEach(type -> current.add("problem " + type.id()));
        Stream.of(Reason.values()).forEach(reason -> current.add("reason " + reason));

        assertThat(Files.readAllLines(LIST))
                .isNotEmpty()
                .filteredOn(entry -> !current.contains(entry))
                .as("released, and now missing")
                .isEmpty();
        if ("add".equals(System.getProperty("released"))) {
            Files.write(LIST, current);
        }
    }

    private static void addCommands(Set<String> entries) throws IOException {
        String page = Files.readString(ROOT.resolve("docs/reference/commands.md"));
        find("(?m)^\\| +(\\d+) +\\|", page).forEach(code -> entries.add("exit code " + code.group(1)));
        for (MatchResult section : find("(?s)\n### ringpull ([a-z -]+)\n(.*?)(?=\n##|\\z)", page)) {
            String command = section.group(1);
            entries.add("command " + command);
            for (MatchResult names : find("(?m)^ {2,6}(-[\\w-]+(?:, -[\\w-]+)*)", section.group(2))) {
                Stream.of(names.group(1).split(", ", -1))
                        .forEach(name -> entries.add("option " + command + " " + name));
            }
            // Only the synopsis has the common options.
            String synopsis = find("(?s)Synopsis:.*?\n\n", section.group(2))
                    .getFirst()
                    .group()
                    .replace("[-hV]", "[-h] [--help] [-V] [--version]");
            find("(?<=[\\s(\\[])--?\\w[\\w-]*", synopsis)
                    .forEach(name -> entries.add("option " + command + " " + name.group()));
            for (MatchResult keys : find("(?s)Keys of --json[^:]*(:.*)```", section.group(2))) {
                find(JSON_KEY, keys.group(1)).forEach(key -> entries.add("json " + command + " " + key.group()));
            }
        }
    }

    private static void addSettings(Set<String> entries) throws IOException {
        for (MatchResult table :
                find("(config\\S*): \\[(.*)]", Files.readString(ROOT.resolve("packaging/chart/config-keys.yaml")))) {
            Stream.of(table.group(2).split(", ", -1)).forEach(key -> entries.add(table.group(1) + "." + key));
        }
        TreeMap<Integer, String> pathByIndent = new TreeMap<>();
        for (MatchResult key :
                find("(?m)^( *)(\\w+):", Files.readString(ROOT.resolve("packaging/chart/values.yaml")))) {
            int indent = key.group(1).length();
            pathByIndent.tailMap(indent).clear();
            pathByIndent.put(indent, key.group(2));
            entries.add("chart " + String.join(".", pathByIndent.values()));
        }
    }

    private static List<MatchResult> find(String pattern, String text) {
        return Pattern.compile(pattern).matcher(text).results().toList();
    }
}
