package ringpull.jobs.load;

import java.time.Duration;
import java.time.InstantSource;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.cluster.ring.Restriction;
import ringpull.cluster.ring.Restrictions;
import ringpull.core.config.Limits;
import ringpull.core.limits.Background;
import ringpull.core.limits.Periodic;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.StreamLimit;
import ringpull.host.os.Shortages;

/** Applies {@code [limits]}: it sets the rates for the time of day, and backs off while the host is under pressure. Thread-safe. */
public final class Throttle implements Background, AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(Throttle.class);

    /** The kernel averages the pressure over this time. */
    private static final Duration PERIOD = Duration.ofSeconds(10);

    /** Background work advances one step in this time, so that it ends on a host that is always busy. */
    static final Duration PRESSURE_WAIT_MAX = Duration.ofMinutes(5);

    private final Supplier<Limits> limits;
    private final Limiters limiters;
    private final Restrictions restrictions;
    private final Shortages shortages;
    private final PressureWatch watch = new PressureWatch();
    private final InstantSource clock;
    private final Periodic timer = Periodic.virtual("throttle");
    private volatile Optional<String> pressure = Optional.empty();

    /** Without a limit until a {@link Throttle} sets one. */
    public record Limiters(RateLimiter upload, RateLimiter download, RateLimiter origin, StreamLimit streams) {
        public Limiters() {
            this(
                    new RateLimiter(0, System::nanoTime),
                    new RateLimiter(0, System::nanoTime),
                    new RateLimiter(0, System::nanoTime),
                    new StreamLimit(Limits.ORIGIN_STREAMS_MAX, System::nanoTime));
        }
    }

    Throttle(
            Supplier<Limits> limits,
            Limiters limiters,
            Restrictions restrictions,
            Shortages shortages,
            InstantSource clock) {
        this.limits = limits;
        this.limiters = limiters;
        this.restrictions = restrictions;
        this.shortages = shortages;
        this.clock = clock;
        apply();
    }

    /**
     * @param limits the current settings. Call {@link #apply} when they have changed
     * @param shortages is sampled even if backing off is turned off, because it has other readers
     */
    public static Throttle start(
            Supplier<Limits> limits,
            Limiters limiters,
            Restrictions restrictions,
            Shortages shortages,
            InstantSource clock) {
        Throttle throttle = new Throttle(limits, limiters, restrictions, shortages, clock);
        throttle.timer.start(PERIOD, throttle::poll);
        return throttle;
    }

    synchronized void poll() {
        List<String> found = shortages.sample();
        if (limits.get().backOff()) {
            setPressure(watch.add(found));
        }
        apply();
    }

    /** Applies the current settings. */
    public synchronized void apply() {
        Limits now = limits.get();
        Limits.Rates rates = now.schedule().isEmpty()
                ? now.usual()
                : now.at(LocalTime.ofInstant(clock.instant(), ZoneId.systemDefault()));
        limiters.upload.setLimit(rates.upload());
        if (restrictions.has(Restriction.LIMITED) != (rates.upload() > 0)) {
            restrictions.set(Restriction.LIMITED, rates.upload() > 0);
        }
        limiters.download.setLimit(rates.download());
        limiters.origin.setLimit(rates.origin());
        limiters.streams.setLimit(now.originStreams());
        if (!now.backOff()) {
            setPressure(Optional.empty());
        }
    }

    private void setPressure(Optional<String> resources) {
        if (!resources.equals(pressure)) {
            pressure = resources;
            restrictions.set(Restriction.PRESSURE, resources.isPresent());
            log.info(
                    "{}",
                    resources
                            .map(names -> "backing off, because this host is under " + names + " pressure")
                            .orElse("no longer backing off"));
        }
    }

    @Override
    public Optional<String> obstacle(Duration waited) {
        if (restrictions.has(Restriction.PAUSED)) {
            return Optional.of("this node is paused");
        }
        if (waited.compareTo(PRESSURE_WAIT_MAX) >= 0) {
            return Optional.empty();
        }
        return pressure.map(names -> "this host is under " + names + " pressure");
    }

    @Override
    public void close() {
        timer.stop();
    }

    /** Decides whether this host is under lasting pressure. A peak, as when an image is unpacked, does not count. Used by one thread. */
    private static final class PressureWatch {
        /** The state changes after this many consecutive samples that contradict it. */
        private static final int SAMPLES = 3;

        private Optional<String> resources = Optional.empty();
        private int contrary;

        /** Adds a sample. Returns the resources that are short, such as "cpu and io". */
        Optional<String> add(List<String> high) {
            contrary = high.isEmpty() == resources.isEmpty() ? 0 : contrary + 1;
            if (contrary == SAMPLES) {
                contrary = 0;
                resources = high.isEmpty() ? Optional.empty() : Optional.of(String.join(" and ", high));
            }
            return resources;
        }
    }
}
