package ringpull.jobs.unpack;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import ringpull.host.unpack.Outcome;

class ScheduleTest {
    /** The minutes at which attempts with this outcome begin while nothing else changes. */
    private static List<Long> attempts(Outcome outcome, Duration lifetime, Duration within) {
        Schedule schedule = new Schedule();
        List<Long> minutes = new ArrayList<>();
        for (long minute = 0; minute < within.toMinutes(); minute++) {
            long now = TimeUnit.MINUTES.toNanos(minute);
            if (schedule.isDue(now, lifetime, outcome == Outcome.UNPACKED, 20)) {
                schedule.began(20);
                schedule.ended(now, outcome);
                minutes.add(minute);
            }
        }
        return minutes;
    }

    @Test
    void aLeaseIsRenewedLongBeforeItExpires() {
        assertThat(attempts(Outcome.UNPACKED, Duration.ofDays(90), Duration.ofDays(200)))
                .hasSize(200);
        assertThat(attempts(Outcome.UNPACKED, Duration.ofMinutes(2), Duration.ofHours(3)))
                .containsExactly(0L, 60L, 120L);
    }

    @Test
    void onlyABusyOrAbsentUnpackerIsRetriedInEveryPass() {
        assertThat(attempts(Outcome.BUSY, Duration.ofDays(90), Duration.ofHours(1)))
                .hasSize(60);
        assertThat(attempts(Outcome.NO_SPACE, Duration.ofDays(90), Duration.ofHours(1)))
                .containsExactly(0L, 5L, 15L, 35L);
        assertThat(attempts(Outcome.FAILED, Duration.ofDays(90), Duration.ofDays(200)))
                .hasSizeBetween(200, 210);
    }
}
