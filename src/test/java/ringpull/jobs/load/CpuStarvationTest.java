package ringpull.jobs.load;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/** A daemon with two threads, on a host with two cores. */
class CpuStarvationTest {
    private final Path proc;
    private final CpuStarvation starvation;
    private boolean hasTransfers = true;
    private long now;
    private long ran = Duration.ofHours(1).toNanos();
    private long waited;

    CpuStarvationTest(@TempDir Path proc) throws IOException {
        this.proc = proc;
        starvation = new CpuStarvation(proc, () -> hasTransfers, () -> now);
        Files.writeString(proc.resolve("stat"), "cpu  2 0\ncpu0 1 0\ncpu1 1 0\nintr 5\n");
        Files.createDirectories(proc.resolve("self/task/3")); // a thread that has just ended
    }

    private List<Problem> after(int seconds, double cores, double waiting, int runnable) throws IOException {
        Files.writeString(proc.resolve("loadavg"), "0.10 0.10 0.10 " + runnable + "/200 999\n");
        List<Problem> problems = List.of();
        for (int second = 0; second < seconds; second++) {
            now += 1_000_000_000;
            ran += (long) (cores * 1e9);
            waited += (long) (waiting * 1e9);
            for (String thread : List.of("1", "2")) {
                Path task = Files.createDirectories(proc.resolve("self/task/" + thread));
                Files.writeString(task.resolve("schedstat"), ran / 2 + " " + waited / 2 + " 7\n");
            }
            problems = starvation.problems();
        }
        return problems;
    }

    @ParameterizedTest
    @CsvSource({
        "a request of 40m beside busy jobs, 0.027, 1.8, 4, 1",
        "the same with many transfers, 0.04, 18, 20, 1",
        "a request of 500m, 0.24, 1.8, 4, 0",
        "a slow origin, 0.01, 0.3, 3, 0",
        "an overloaded host, 0.087, 0.94, 21, 0",
        "a less overloaded host, 0.05, 2, 10, 0"
    })
    void onlyASmallShareIsAProblem(String what, double cores, double waiting, int runnable, int problems)
            throws IOException {
        assertThat(after(11, cores, waiting, runnable)).as(what).hasSize(problems);
    }

    @Test
    void onlyTheTimeWithTransfersCounts() throws IOException {
        assertThat(after(6, 0.027, 1.8, 4)).isEmpty();
        hasTransfers = false;
        assertThat(after(20, 0.01, 1.8, 4)).isEmpty();
        hasTransfers = true;

        Problem problem = after(6, 0.027, 1.8, 4).getFirst();

        assertThat(problem.type()).isEqualTo(ProblemType.CPU_STARVED);
        assertThat(problem.text()).contains("2.7 % of a core");
    }

    @Test
    void theProblemEndsWithEnoughCpuTimeOrAfterTenMinutes() throws IOException {
        assertThat(after(11, 0.027, 1.8, 4)).hasSize(1);
        assertThat(after(10, 0.9, 0.1, 1)).isEmpty();
        assertThat(after(10, 0.027, 1.8, 4)).hasSize(1);

        hasTransfers = false;
        now += Duration.ofMinutes(9).toNanos();
        assertThat(starvation.problems()).hasSize(1);
        now += Duration.ofMinutes(1).toNanos();
        assertThat(starvation.problems()).isEmpty();
    }
}
