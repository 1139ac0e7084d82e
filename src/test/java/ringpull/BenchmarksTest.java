package ringpull;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.demo.Programs;
import ringpull.e2e.NeedsPrograms;

/** Checks the table of benchmarks that {@code .ci/benchmarks} runs, and the arguments that {@code bench/run} accepts. */
@NeedsPrograms("awk")
class BenchmarksTest {
    private static final Path ROOT = Path.of(System.getProperty("ringpull.root", "."));
    private static final Pattern SCENARIO = Pattern.compile("case \"([a-z-]+)\" ->");

    @TempDir
    private Path directory;

    @Test
    void everyScenarioRunsBeforeARelease() throws IOException {
        List<String> scenarios = SCENARIO.matcher(
                        Files.readString(ROOT.resolve("bench/src/main/java/ringpull/bench/Bench.java")))
                .results()
                .map(match -> match.group(1))
                .toList();
        List<String[]> rows = Files.readAllLines(ROOT.resolve(".ci/benchmarks.txt")).stream()
                .filter(line -> !line.isBlank() && !line.startsWith("#"))
                .map(line -> line.split(" +", -1))
                .toList();

        assertThat(scenarios).contains("pair");
        assertThat(rows.stream().map(row -> row[0])).doesNotHaveDuplicates();
        assertThat(rows.stream().map(row -> row[2]))
                .as("each scenario needs a line in .ci/benchmarks.txt")
                .containsAll(scenarios);
    }

    @Test
    void theListOfScenariosHasEveryOptionOfTheTable() throws IOException, InterruptedException {
        Programs.Outcome checked = shell("""
            . bench/usage.sh
            grep '^[a-z]' .ci/benchmarks.txt | while read -r stage _ arguments; do check_usage $arguments --json; echo $stage; done
            """);

        assertThat(checked.exit()).as(checked.output()).isZero();
        assertThat(checked.output()).contains("rivals-everyday");
    }

    @Test
    void anOptionOfAnotherScenarioIsRefused() throws IOException, InterruptedException {
        Programs.Outcome refused = shell("bench/run cold-start --nodes 2 --bytes 1000");

        assertThat(refused.exit()).isOne();
        assertThat(refused.output()).contains("cold-start has no option --bytes");
    }

    @Test
    void helpListsTheOptionsAndMeasuresNothing() throws IOException, InterruptedException {
        Programs.Outcome help = shell("bench/run cold-start --nodes 2 --help");

        assertThat(help.exit()).isZero();
        assertThat(help.output()).contains("options: --nodes (8)");
    }

    private Programs.Outcome shell(String commands) throws IOException, InterruptedException {
        return Programs.run(
                directory.resolve("output"),
                Duration.ofMinutes(2),
                List.of("bash", "-euc", "cd \"$1\"\n" + commands, "-", ROOT.toString()));
    }
}
