package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.LongRun;

/** A short soak. {@code bench/run soak} is a long one. */
@NeedsRoot
@NeedsPrograms({"unshare", "mount", "kill"})
@LongRun
class SoakTest {
    /** Unless asked for another: one whose first rounds have faults of every kind. */
    private static final long SEED = Long.getLong("ringpull.seed", 40);

    private static final int NODES = 4;
    private static final int ROUNDS = 6;

    @Test
    void noWrongByteLeavesAndNoPullFailsWhileAllElseDoes(@TempDir Path directory)
            throws IOException, InterruptedException {
        try (Soak soak = Soak.start(directory, SEED, NODES, SoakTest::log)) {
            for (int round = 0; round < ROUNDS; round++) {
                soak.round();
            }

            assertThat(soak.tally().complaints())
                    .as("repeat: mvn -B -ntp -pl daemon -am test -Dtest=SoakTest"
                            + " -Dsurefire.failIfNoSpecifiedTests=false -Dringpull.seed=" + SEED)
                    .isEmpty();
            assertThat(soak.tally().pulls()).isPositive();
        }
    }

    private static void log(String line) {
        System.out.println(line);
    }
}
