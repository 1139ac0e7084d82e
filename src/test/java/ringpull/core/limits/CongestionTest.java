package ringpull.core.limits;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CongestionTest {
    private final AtomicLong now = new AtomicLong();
    private final Timeouts timeouts = Timeouts.STANDARD.with(new Congestion(now::get));

    private void respond(int members, long millis, boolean wasConnected) {
        for (int member = 0; member < members; member++) {
            timeouts.congestion().responded(member, TimeUnit.MILLISECONDS.toNanos(millis), wasConnected);
        }
    }

    @ParameterizedTest
    @CsvSource({"8, 40, true, 3", "3, 200, true, 12", "3, 200, false, 3", "2, 5000, true, 3", "8, 5000, true, 30"})
    void timeoutsGrowIfSeveralMembersRespondSlowly(int members, long millis, boolean wasConnected, int seconds) {
        respond(members, 0, true);
        respond(members, millis, wasConnected);
        respond(members, millis, wasConnected);

        assertThat(timeouts.of(Wait.PEER_STALL)).hasSeconds(seconds);
        assertThat(timeouts.fixed().of(Wait.PEER_STALL)).hasSeconds(3);
        assertThat(timeouts.of(Wait.HUB_SILENCE)).as("a client's limit").hasSeconds(9);
    }

    @Test
    void peakOutlastsFastResponsesAndEndsWithoutAny() {
        respond(3, 500, true);
        now.addAndGet(TimeUnit.SECONDS.toNanos(9));
        respond(8, 1, true);
        assertThat(timeouts.congestion().factor()).isEqualTo(10);

        now.addAndGet(TimeUnit.SECONDS.toNanos(10));
        assertThat(timeouts.congestion().factor()).isEqualTo(1);
    }

    @Test
    void oldResponsesDoNotCount() {
        respond(8, 0, true);
        respond(8, 500, true);
        now.addAndGet(TimeUnit.SECONDS.toNanos(30));
        respond(1, 500, true);

        assertThat(timeouts.congestion().factor()).isEqualTo(1);
    }

    @Test
    void distanceIsNoCongestion() {
        respond(8, 200, true);
        now.addAndGet(TimeUnit.SECONDS.toNanos(30));
        respond(8, 220, true);

        assertThat(timeouts.congestion().factor()).isEqualTo(1);
    }

    @ParameterizedTest
    @CsvSource({"0, 1, 250, 1, 4", "200, 1, 1000, 1, 16", "500, 7, 2500, 2, 40"})
    void periodicMessagesSlowDownAndSuspectsGetMoreTime(
            long millis, int slowdown, int pushMillis, int probeSeconds, int suspicionSeconds) {
        respond(8, millis, true);

        assertThat(timeouts.congestion().slowdown()).isEqualTo(slowdown);
        assertThat(timeouts.of(Wait.PUSH_INTERVAL)).hasMillis(pushMillis);
        assertThat(timeouts.of(Wait.PROBE_INTERVAL)).hasSeconds(probeSeconds);
        assertThat(timeouts.of(Wait.SUSPICION_MIN)).hasSeconds(suspicionSeconds);
    }
}
