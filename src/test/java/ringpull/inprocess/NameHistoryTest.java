package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Random;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import ringpull.LongRun;
import ringpull.Slow;

/** Runs {@link NameHistory random histories of names}. {@code -Dringpull.seed=N,...} repeats some with 300 steps. */
@Slow
class NameHistoryTest extends ChangingRegistryFixture {
    static LongStream newSeeds() {
        String chosen = System.getProperty("ringpull.seed");
        return chosen == null
                ? new Random().longs(20, 0, 1_000_000)
                : Stream.of(chosen.split(",", -1)).mapToLong(Long::parseLong);
    }

    @ParameterizedTest
    @CsvSource({"2, 1", "3, 0", "4, 0", "97712, 1"})
    @Execution(ExecutionMode.CONCURRENT)
    void fixedHistories(long seed, int recoveriesMin) {
        NameHistory history = run(seed, 150);

        assertThat(history.survived).as("pulls that survive an outage").isPositive();
        assertThat(history.recoveries).as("slow recoveries").isGreaterThanOrEqualTo(recoveriesMin);
    }

    @LongRun
    @ParameterizedTest
    @MethodSource("newSeeds")
    @Execution(ExecutionMode.CONCURRENT)
    void newHistories(long seed) {
        run(seed, 300);
    }

    private NameHistory run(long seed, int steps) {
        NameHistory history = new NameHistory(this, seed);
        try {
            history.run(steps);
            return history;
        } catch (Exception | AssertionError e) {
            String log = String.join("\n", history.log).replaceAll("(sha256:[0-9a-f]{6})[0-9a-f]{58}", "$1");
            throw new AssertionError(
                    "-Dringpull.seed=" + seed + " has failed after these steps:\n" + log + "\n" + e, e);
        }
    }
}
