package ringpull.jobs.load;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneId;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.cluster.ring.Restriction;
import ringpull.cluster.ring.Restrictions;
import ringpull.core.config.Limits;
import ringpull.core.config.TestConfig;
import ringpull.host.os.RecordedProc;
import ringpull.host.os.Shortages;
import ringpull.transport.Await;

class ThrottleTest implements Restrictions {
    private static final int MOST = Integer.MAX_VALUE;

    private final Set<Restriction> announced = ConcurrentHashMap.newKeySet();
    private final Throttle.Limiters limiters = new Throttle.Limiters();
    private Limits limits = TestConfig.of().limits();
    private Instant now = at(12);

    @TempDir
    Path directory;

    private RecordedProc proc;
    private Shortages shortages;

    @BeforeEach
    void idleHost() throws IOException {
        proc = new RecordedProc(directory);
        proc.pass("cpu", "0.00", 0);
        shortages = new Shortages(directory);
    }

    @Override
    public void set(Restriction restriction, boolean isOn) {
        var _ = isOn ? announced.add(restriction) : announced.remove(restriction);
    }

    @Override
    public boolean has(Restriction restriction) {
        return announced.contains(restriction);
    }

    private static Instant at(int hour) {
        return LocalDate.of(2026, 1, 5)
                .atTime(hour, 0)
                .atZone(ZoneId.systemDefault())
                .toInstant();
    }

    private Throttle throttle() {
        return new Throttle(() -> limits, limiters, this, shortages, () -> now);
    }

    private void poll(Throttle throttle, int times, String resource, String percent) throws IOException {
        for (int i = 0; i < times; i++) {
            proc.pass(resource, percent, 100);
            throttle.poll();
        }
    }

    @Test
    void theRatesFollowTheTimeOfDay() {
        limits = TestConfig.of(
                        "[limits]",
                        "origin = '8 MiB'",
                        "[[limits.schedule]]",
                        "hours = '22:00-06:00'",
                        "upload = '4 MiB'")
                .limits();
        Throttle throttle = throttle();
        assertThat(limiters.upload().isLimited()).isFalse();

        now = at(23);
        throttle.poll();
        assertThat(limiters.upload().piece(MOST)).isEqualTo(1 << 20);
        assertThat(limiters.origin().piece(MOST)).isEqualTo(2 << 20);
        assertThat(announced).containsExactly(Restriction.LIMITED);
        assertThat(limiters.download().isLimited()).isFalse();

        now = at(6);
        throttle.poll();
        assertThat(announced).isEmpty();
        assertThat(limiters.upload().isLimited()).isFalse();
    }

    @ParameterizedTest
    @CsvSource({"cpu, 49.00, 50.00", "io, 49.00, 80.00", "memory, 9.00, 11.00"})
    void onlyLastingPressureDelaysWorkAndNotForEver(String resource, String low, String high) throws IOException {
        Throttle throttle = throttle();
        poll(throttle, 2, resource, high);
        poll(throttle, 1, resource, low);
        poll(throttle, 2, resource, high);
        assertThat(announced).isEmpty();
        assertThat(throttle.obstacle(Duration.ZERO)).isEmpty();

        poll(throttle, 1, resource, high);
        assertThat(announced).containsExactly(Restriction.PRESSURE);
        assertThat(throttle.obstacle(Duration.ZERO)).contains("this host is under " + resource + " pressure");
        assertThat(throttle.obstacle(Throttle.PRESSURE_WAIT_MAX)).isEmpty();
        assertThat(throttle.isPaused()).isFalse();
        assertThat(throttle.obstacle(1_000, Duration.ZERO)).isEmpty();
        assertThat(throttle.obstacle(1 << 30, Duration.ZERO)).isPresent();

        poll(throttle, 3, resource, low);
        assertThat(announced).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"cpu, 79.00", "io, 95.00", "memory, 12.00"})
    void aJobAtItsOwnLimitDelaysNothing(String resource, String waiting) throws IOException {
        Throttle throttle = throttle();

        for (int i = 0; i < 6; i++) {
            proc.pass(resource, waiting, 9);
            throttle.poll();
        }

        assertThat(announced).isEmpty();
        assertThat(throttle.obstacle(Duration.ZERO)).isEmpty();
    }

    @Test
    void backingOffCanBeTurnedOff() throws IOException {
        Throttle throttle = throttle();
        poll(throttle, 3, "cpu", "99.00");
        limits = TestConfig.of("limits.back_off = false").limits();

        throttle.apply();

        assertThat(announced).isEmpty();
        poll(throttle, 3, "cpu", "99.00");
        assertThat(throttle.obstacle(Duration.ZERO)).isEmpty();
        poll(throttle, 1, "cpu", "0.00");
        assertThat(shortages.isShortOfCpu()).as("still sampled").isFalse();
    }

    @Test
    void aPauseThatEndedWhileTheDaemonWasDownIsOver() throws Exception {
        Path marker = directory.resolve("paused");
        try (Pause pause = new Pause(marker, this, () -> now)) {
            pause.begin(Optional.of(Duration.ofHours(1)));
            assertThat(throttle().isPaused()).isTrue();
        }
        now = at(14);
        try (Pause _ = new Pause(marker, this, () -> now)) {
            Await.until("the end of the pause", () -> announced.isEmpty() && Files.notExists(marker));
        }
    }
}
