package ringpull;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Reason;
import ringpull.core.text.ProblemType;

/**
 * Nothing that a release has offered may go. The current interface is read from files that other tests compare with the program:
 * {@code CommandReferenceTest}, {@code ChartKeysTest} and {@code MetricTest}. The keys of {@code --json} are those in the help.
 * For a release, {@code -Dreleased=add} adds it to the list.
 */
class ReleasedInterfaceTest {
    private static final Path ROOT = Path.of(System.getProperty("ringpull.root", "."));
    private static final Path LIST = ROOT.resolve("src/test/resources/released-interface.txt");

    @Test
    void everyReleasedEntryStillExists() throws IOException {
        Set<String> current = new TreeSet<>();
        addCommands(current);
        addSettings(current);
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
        for (MatchResult section : find("(?s)\n## ringpull ([a-z -]+)\n(.*?)(?=\n## |\\z)", page)) {
            String command = section.group(1);
            entries.add("command " + command);
            for (MatchResult names : find("(?m)^ {2,6}(-[\\w-]+(?:, -[\\w-]+)*)", section.group(2))) {
                Stream.of(names.group(1).split(", ", -1))
                        .forEach(name -> entries.add("option " + command + " " + name));
            }
            for (MatchResult keys : find("(?s)Keys of --json[^:]*:(.*)```", section.group(2))) {
                String withoutRemarks = keys.group(1).replaceAll("\\([^)]*\\)", "");
                find("(\\w+)(?=\\s*[,\\[\\]{}]| *\n\n|\\s*\\z)", withoutRemarks)
                        .forEach(key -> entries.add("json " + command + " " + key.group(1)));
            }
        }
    }

    private static void addSettings(Set<String> entries) throws IOException {
        for (MatchResult table :
                find("(config\\S*): \\[(.*)]", Files.readString(ROOT.resolve("packaging/chart/config-keys.yaml")))) {
            Stream.of(table.group(2).split(", ", -1)).forEach(key -> entries.add(table.group(1) + "." + key));
        }
        String parent = "";
        for (MatchResult key :
                find("(?m)^( {2})?(\\w+):", Files.readString(ROOT.resolve("packaging/chart/values.yaml")))) {
            boolean isNested = key.group(1) != null;
            parent = isNested ? parent : key.group(2);
            entries.add("chart " + parent + (isNested ? "." + key.group(2) : ""));
        }
    }

    private static List<MatchResult> find(String pattern, String text) {
        return Pattern.compile(pattern).matcher(text).results().toList();
    }
}
