package ringpull.cluster.home;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import ringpull.cluster.home.HomeAnswers.Asking;
import ringpull.cluster.home.HomeAnswers.NoDigest;
import ringpull.cluster.home.HomeAnswers.TagResolution;
import ringpull.core.limits.NameRequest;
import ringpull.core.limits.ResponseWatch;
import ringpull.core.limits.RunningTime;

/** A caller polls a home that waits for the origin. */
class HomeClientTest {
    private final ResponseWatch watch = new ResponseWatch(RunningTime.PROCESS, NameRequest.HEAD, false, false);

    @Test
    void eachPollJoinsTheSameLookupAndReportsTheOriginsResponses() throws InterruptedException {
        Iterator<TagResolution> says = List.<TagResolution>of(
                        new Asking(7, Optional.empty()), new Asking(7, Optional.of(Duration.ZERO)), NoDigest.ABSENT)
                .iterator();
        List<Long> asked = new ArrayList<>();

        TagResolution meaning = HomeClient.inTurns(watch, since -> {
            asked.add(since);
            return says.next();
        });

        assertThat(meaning).isEqualTo(NoDigest.ABSENT);
        assertThat(asked).containsExactly(0L, 7L, 7L);
        assertThat(watch.lastResponse()).isPresent();
    }

    @Test
    void aHomeThatAlwaysWaitsIsGivenUp() throws InterruptedException {
        assertThat(HomeClient.inTurns(watch, _ -> new Asking(7, Optional.empty())))
                .isEqualTo(NoDigest.UNKNOWN);
        assertThat(watch.lastResponse()).isEmpty();
    }
}
