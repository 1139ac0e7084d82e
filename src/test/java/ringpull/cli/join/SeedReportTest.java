package ringpull.cli.join;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.stream.Collectors;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.cli.join.SeedReport.Way;
import ringpull.cluster.ring.wire.SeedCheck.Finding;

class SeedReportTest {
    /** A node that is a seed itself begins the ring, unless another seed is in a different one. */
    @ParameterizedTest
    @CsvSource({
        "false, FINE REFUSED, THROUGH_A_SEED",
        "true, OTHER_SECRET FINE, THROUGH_A_SEED",
        "true, '', FIRST",
        "true, REFUSED SILENT, FIRST",
        "true, REFUSED UNKNOWN, NONE",
        "true, UNKNOWN FINE, THROUGH_A_SEED",
        "true, REFUSED OTHER_SECRET, NONE",
        "true, PLAIN_TEXT, NONE",
        "false, REFUSED, NONE"
    })
    void oneGoodSeedIsEnough(boolean own, String others, Way way) {
        assertThat(SeedReport.way(
                        own,
                        Arrays.stream(others.split(" ", -1))
                                .filter(word -> !word.isEmpty())
                                .map(Finding::valueOf)
                                .collect(Collectors.toSet())))
                .isEqualTo(way);
    }
}
