package ringpull.core.limits;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class RetryTest {
    private final AtomicLong nanos = new AtomicLong();
    private final List<Long> attemptsAtMillis = new ArrayList<>();

    private void failUntil(Duration end, Optional<Retry.Temporary> failure) throws IOException, InterruptedException {
        Retry.Call<Boolean, IOException> call = () -> {
            attemptsAtMillis.add(nanos.get() / 1_000_000);
            if (nanos.get() < end.toNanos()) {
                throw new IOException("attempt " + attemptsAtMillis.size());
            }
            return true;
        };
        var _ = new Retry(TestClock.showing(nanos)).call(pause -> nanos.addAndGet(pause.toNanos()), call, _ -> failure);
    }

    @Test
    void aCommandOutlastsAFaultOfFortyFiveSeconds() throws Exception {
        failUntil(ofSeconds(45), Optional.of(new Retry.Temporary(Wait.ORIGIN_FAULT, Duration.ZERO)));

        assertThat(attemptsAtMillis)
                .containsExactly(0L, 250L, 1_250L, 3_250L, 5_750L, 8_250L, 13_250L, 23_250L, 33_250L, 43_250L, 53_250L);
    }

    @Test
    void theLastFailureIsThrownIfTheNextAttemptWouldBeTooLate() {
        assertThatThrownBy(() -> failUntil(
                        ofSeconds(45), Optional.of(new Retry.Temporary(Wait.ORIGIN_FAULT_BRIEF, Duration.ZERO))))
                .hasMessage("attempt 3");
        assertThat(nanos).hasValue(1_250_000_000);
    }

    @Test
    void aPauseThatEndsTooLateIsNotWaitedFor() {
        assertThatThrownBy(() -> failUntil(ofSeconds(45), Retry.Temporary.ifPaused(Wait.ORIGIN_FAULT, ofSeconds(121))))
                .hasMessage("attempt 1");
    }

    @Test
    void aLongPauseIsCheckedEveryTenSeconds() throws Exception {
        failUntil(ofSeconds(15), Retry.Temporary.ifPaused(Wait.ORIGIN_FAULT, ofSeconds(60)));

        assertThat(attemptsAtMillis).containsExactly(0L, 10_000L, 20_000L);
    }

    @Test
    void aFinalFailureIsNotRepeated() {
        assertThatThrownBy(() -> failUntil(ofSeconds(1), Optional.empty())).hasMessage("attempt 1");
    }

    @Test
    void cutsWithoutProgressAreResumedThreeTimesInARow() {
        Retry retry = new Retry(TestClock.showing(nanos));

        assertThat(Stream.of(false, false, true, false, false, false, false).map(retry::mayResume))
                .containsExactly(true, true, true, true, true, true, false);
    }

    @Test
    void onlyTheFirstFailedConnectionIsRepeatedAtOnce() {
        Retry retry = new Retry(TestClock.showing(nanos));

        assertThat(Stream.generate(retry::unanswered).limit(3).map(Duration::toMillis))
                .containsExactly(0L, 250L, 1000L);
        retry.reset();
        assertThat(retry.unanswered()).isZero();
    }
}
