package ringpull.cli.join;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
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

    /** The daemon listens at 10.9.0.1, and the host's name belongs to 10.1.0.1. */
    @ParameterizedTest
    @CsvSource({
        "10.9.0.1, 10.1.0.1, true, ''",
        "10.1.0.1, 10.9.0.1, false, name the seeds by their addresses",
        "127.0.1.1, 10.9.0.1, true, ''",
        "127.0.1.1, 10.1.0.1, false, name the seeds by their addresses",
        "127.0.1.1, , true, resolve it to 10.9.0.1"
    })
    void aNameForLoopbackIsJudgedByTheOtherSeeds(String seed, @Nullable String route, boolean isUsable, String remark) {
        SeedReport.OwnSeed own = SeedReport.OwnSeed.of(
                Optional.of(InetAddress.ofLiteral("10.9.0.1")),
                List.of(InetAddress.ofLiteral(seed)),
                Stream.ofNullable(route).map(InetAddress::ofLiteral).toList());

        assertThat(own.isUsable()).isEqualTo(isUsable);
        assertThat(own.remark()).contains(remark);
        assertThat(own.remark().isEmpty()).isEqualTo(remark.isEmpty());
    }
}
