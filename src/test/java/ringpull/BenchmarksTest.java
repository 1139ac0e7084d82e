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

/** Checks the table of benchmarks that {@code .ci/benchmarks} runs, the arguments that {@code bench/run} accepts, and {@code bench/chart}. */
@NeedsPrograms("awk")
class BenchmarksTest {
    private static final Path ROOT = Path.of(System.getProperty("ringpull.root", "."));
    private static final Pattern SCENARIO = Pattern.compile("case \"([a-z-]+)\" ->");
    private static final Pattern BAR = Pattern.compile("<rect [^>]*width=\"(\\d+)\"");
    private static final String CROWD = "cold-start --tls --rate 25mbit";
    private static final String CROWD_RESULT = """
        {"nodes":7,"rate":"25mbit","bytes":1000,"rounds":3,"egress":1,"direct_egress":7,
        "last_s":10,"direct_last_s":50,"host_busy":%s}
        """;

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

    @Test
    @NeedsPrograms("python3")
    void thePictureAndTheTablesShowTheStoredResults() throws IOException, InterruptedException {
        Programs.Outcome drawn = chart("", "");

        assertThat(drawn.exit()).as(drawn.output()).isZero();
        for (String file : List.of("bench/results.svg", "bench/README.md")) {
            assertThat(ROOT.resolve(file)).as("run bench/chart").hasSameTextualContentAs(directory.resolve(file));
        }
    }

    @Test
    @NeedsPrograms("python3")
    void resultsThatThePageLeavesOutCanBePrinted() throws IOException, InterruptedException {
        Programs.Outcome printed = chart("--tables", "");

        assertThat(printed.exit()).as(printed.output()).isZero();
        assertThat(printed.output()).contains("`bench/run cache-sim` (").doesNotContain("TODO");
    }

    @Test
    @NeedsPrograms("python3")
    void aCrowdIsDrawnWithLinearBarsAndItsRate() throws IOException, InterruptedException {
        Programs.Outcome drawn = chart(CROWD, CROWD_RESULT.formatted("0.5"));

        assertThat(drawn.exit()).as(drawn.output()).isZero();
        String picture = Files.readString(directory.resolve("bench/results.svg"));
        assertThat(picture).contains("links of 25 Mbit/s");
        assertThat(BAR.matcher(picture).results().map(match -> match.group(1))).startsWith("490", "70");
    }

    @Test
    @NeedsPrograms("python3")
    void aCrowdThatTheCoresLimitedIsNotPublished() throws IOException, InterruptedException {
        Programs.Outcome refused = chart(CROWD, CROWD_RESULT.formatted("0.95"));

        assertThat(refused.exit()).isOne();
        assertThat(refused.output()).contains("the cores and not the links limited this crowd");
    }

    @Test
    @NeedsPrograms("python3")
    void aRunWhoseRoundsContradictTheirMediansIsNotPublished() throws IOException, InterruptedException {
        String run = "rivals SPEGEL --case real --tls";
        String result = """
            {"rows":[{"case":"real-190","system":"ringpull","seconds":6.43,"ratio_vs_spegel":%s},
            {"case":"real-190","system":"spegel","seconds":8.21}]}
            """;

        Programs.Outcome refused = chart(run, result.formatted("0.98"));

        assertThat(refused.exit()).isOne();
        assertThat(refused.output()).contains("have the ratio 0.98, and their medians 0.78");

        Programs.Outcome published = chart(run, result.formatted("0.80"));

        assertThat(published.exit()).as(published.output()).isZero();
        assertThat(directory.resolve("bench/README.md")).content().contains(": 8.21 | 0.78 |");
    }

    /** Runs a copy of {@code bench/chart}, which writes beside itself. */
    private Programs.Outcome chart(String arguments, String result) throws IOException, InterruptedException {
        return shell(
                "cp --parents pom.xml bench/{chart,README.md,results.jsonl} '%1$s'; '%1$s'/bench/chart %2$s <<< '%3$s'"
                        .formatted(directory, arguments, result.replace("\n", "")));
    }

    private Programs.Outcome shell(String commands) throws IOException, InterruptedException {
        return Programs.run(
                directory.resolve("output"),
                Duration.ofMinutes(2),
                List.of("bash", "-euc", "cd \"$1\"\n" + commands, "-", ROOT.toString()));
    }
}
