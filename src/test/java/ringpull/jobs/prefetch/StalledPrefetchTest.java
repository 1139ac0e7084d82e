package ringpull.jobs.prefetch;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import ringpull.core.config.Hours;
import ringpull.core.text.Problem;

class StalledPrefetchTest {
    private Instant now = LocalDate.of(2026, 1, 5)
            .atTime(12, 0)
            .atZone(ZoneId.systemDefault())
            .toInstant();
    private List<Prefetched> state = List.of();

    private List<String> after(int minutes, StalledPrefetch stalled, Prefetched... entries) {
        now = now.plus(Duration.ofMinutes(minutes));
        state = List.of(entries);
        return stalled.problems().stream().map(Problem::text).toList();
    }

    private static Prefetched missing(String name, long bytes) {
        return new Prefetched(name, Prefetched.State.MISSING, bytes, "it waits while clients pull");
    }

    @Test
    void anEntryIsAProblemOnceNothingHasArrivedForHalfAnHour() {
        StalledPrefetch stalled = new StalledPrefetch(Optional.empty(), () -> state, () -> now);

        assertThat(after(0, stalled, missing("a", 900), missing("b", 5))).isEmpty();
        assertThat(after(40, stalled, missing("a", 500), missing("b", 5))).isEmpty();
        assertThat(after(29, stalled, missing("a", 500), missing("b", 5))).isEmpty();
        assertThat(after(1, stalled, missing("a", 500), missing("b", 5)))
                .hasSize(2)
                .first()
                .asString()
                .contains("clients pull", "ringpull pull a");
        assertThat(after(1, stalled, new Prefetched("a", Prefetched.State.HERE, 0, "")))
                .isEmpty();
        assertThat(after(1, stalled, missing("a", 500))).as("just evicted").isEmpty();
        assertThat(after(30, stalled, missing("a", 900))).as("evicted further").hasSize(1);
    }

    @Test
    void waitingForTheConfiguredHoursIsNoProblem() {
        Hours evening = new Hours(LocalTime.of(18, 0), LocalTime.of(23, 0));
        StalledPrefetch stalled = new StalledPrefetch(Optional.of(evening), () -> state, () -> now);

        assertThat(after(0, stalled, missing("a", 5))).isEmpty();
        assertThat(after(359, stalled, missing("a", 5))).isEmpty();
        assertThat(after(2, stalled, missing("a", 5))).isEmpty();
        assertThat(after(30, stalled, missing("a", 5))).hasSize(1);
    }
}
