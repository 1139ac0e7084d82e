package ringpull;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Checks the table of benchmarks that {@code .ci/benchmarks} runs. */
class BenchmarksTest {
    private static final Path ROOT = Path.of(System.getProperty("ringpull.root", "."));
    private static final Pattern SCENARIO = Pattern.compile("case \"([a-z-]+)\" ->");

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
}
