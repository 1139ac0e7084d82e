package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.EndToEnd;
import ringpull.LongRun;

/** A member lies about whatever members tell each other: a client gets the right bytes all the same, and soon. */
@EndToEnd
class LiesTest {
    private static final Duration DELAY_MAX = Duration.ofSeconds(15);

    @TempDir
    Path directory;

    @Test
    void noLieReachesAClientOrHoldsItUp() throws Exception {
        noneReachesAClient(true);
    }

    @Test
    @LongRun
    void neitherDoesOneInARingWithoutCertificates() throws Exception {
        noneReachesAClient(false);
    }

    private void noneReachesAClient(boolean certificates) throws Exception {
        try (LiesRing ring = new LiesRing(directory, certificates)) {
            for (List<Lie> lies : Lies.all()) {
                assertThat(ring.tell(lies)).allSatisfy(pull -> {
                    assertThat(pull.fault()).as(pull.lie().name).isEmpty();
                    assertThat(pull.took()).as(pull.lie().name).isLessThan(DELAY_MAX);
                });
            }
        }
    }
}
