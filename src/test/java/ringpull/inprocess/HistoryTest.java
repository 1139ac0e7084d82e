package ringpull.inprocess;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Random;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.LongRun;
import ringpull.Slow;

/** Runs {@link History random histories}. {@code -Dringpull.seed=N,...} repeats some with 250 steps. */
@Slow
class HistoryTest {
    private static final int LONG_STEPS = 250;

    @TempDir
    Path temp;

    static LongStream newSeeds() {
        String chosen = System.getProperty("ringpull.seed");
        return chosen == null
                ? new Random().longs(20, 0, 1_000_000)
                : Stream.of(chosen.split(",", -1)).mapToLong(Long::parseLong);
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3, 24_936, 452_570})
    @Execution(ExecutionMode.CONCURRENT)
    void fixedHistories(long seed) throws IOException {
        run(seed, 100);
    }

    @LongRun
    @ParameterizedTest
    @MethodSource("newSeeds")
    @Execution(ExecutionMode.CONCURRENT)
    void newHistories(long seed) throws IOException {
        run(seed, LONG_STEPS);
    }

    private void run(long seed, int steps) throws IOException {
        try (HistorySite site = new HistorySite(temp)) {
            History history = new History(site, temp);
            try {
                site.open();
                history.run(seed, steps);
            } catch (Exception | AssertionError e) {
                site.nodes.forEach(node -> history.log.add(node.run("status").out()));
                throw new AssertionError(
                        "-Dringpull.seed=" + seed + " has failed after these steps:\n" + String.join("\n", history.log)
                                + "\n" + e,
                        e);
            }
        }
    }
}
