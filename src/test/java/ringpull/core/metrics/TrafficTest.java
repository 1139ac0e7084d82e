package ringpull.core.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class TrafficTest {
    private final AtomicLong hours = new AtomicLong(500_000);
    private final InstantSource clock = () -> Instant.ofEpochSecond(hours.get() * 3600);

    @Test
    void figuresLeaveTheDayAndThenTheWeekAndSurviveARestart() {
        Traffic before = new Traffic(clock);
        for (int hour = 0; hour < 400; hour++) {
            hours.incrementAndGet();
            before.served(10);
            before.fromOrigin(1);
        }
        Traffic after = new Traffic(clock);
        after.addAll("1 2\n-1 -1 -1\n" + before.text());

        assertThat(before.text().lines()).hasSize(168);
        assertThat(after.last(Duration.ofDays(1))).isEqualTo(new Traffic.Totals(240, 24));
        hours.addAndGet(24);
        assertThat(after.last(Duration.ofDays(1))).isEqualTo(new Traffic.Totals(0, 0));
        assertThat(after.last(Duration.ofDays(7))).isEqualTo(new Traffic.Totals(1440, 144));
    }
}
