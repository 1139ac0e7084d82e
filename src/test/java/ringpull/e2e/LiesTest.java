package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.EndToEnd;
import ringpull.LongRun;

/** A member lies about whatever members tell each other: a client gets the right bytes all the same. */
@EndToEnd
class LiesTest {

    @TempDir
    Path directory;

    /** No liar relents, and the slowest sender would need longer than {@link Cluster#CEILING}. So each pull got around one. */
    @Test
    void noLieReachesAClientOrHoldsItUp() throws Exception {
        tellAll(true);
    }

    @Test
    @LongRun
    void noLieReachesAClientInARingWithoutCertificates() throws Exception {
        tellAll(false);
    }

    private void tellAll(boolean certificates) throws Exception {
        List<LiesRing.Pull> pulls = new ArrayList<>();
        try (LiesRing ring = new LiesRing(directory, certificates)) {
            for (List<Lie> lies : Lies.all()) {
                pulls.addAll(ring.pullWith(lies));
            }
        }
        pulls.forEach(pull -> System.out.println(pull.lie().name + " took " + pull.took()));
        assertThat(pulls)
                .allSatisfy(pull -> assertThat(pull.fault()).as(pull.lie().name).isEmpty());
    }
}
