package ringpull.core.limits;

import java.time.Duration;
import java.util.Collections;
import java.util.EnumMap;
import java.util.Map;

/**
 * The length of each {@link Wait} in one daemon.
 *
 * @param factor multiplies the standard lengths
 * @param exceptions the waits that have another length
 * @param clock measures silence and stalls. Timeouts that a library enforces run in real time
 * @param congestion lengthens the waits that depend on the load
 */
public record Timeouts(int factor, Map<Wait, Duration> exceptions, RunningTime clock, Congestion congestion) {
    public static final Timeouts STANDARD = new Timeouts(1, Map.of(), RunningTime.PROCESS, Congestion.NONE);

    /**
     * For tests of faults: the standard timeouts in a ring that forms quickly. On one host, a stopped member refuses
     * connections, so its probes fail at once. Their longer timeout keeps a slow member alive.
     */
    public static final Timeouts QUICK_RING = STANDARD.with(Wait.PROBE_INTERVAL, Duration.ofMillis(250))
            .with(Wait.PROBE, Duration.ofSeconds(5))
            .with(Wait.SUSPICION_MIN, Duration.ofSeconds(1))
            .with(Wait.PUSH_INTERVAL, Duration.ofMillis(25))
            .with(Wait.SYNC_INTERVAL, Duration.ofMillis(250))
            .with(Wait.NEW_HOLDER, Duration.ofSeconds(1))
            .with(Wait.STOP, Duration.ofSeconds(10))
            .with(Wait.STOP_BRIEF, Duration.ofSeconds(10))
            .with(Wait.ELIGIBLE_AFTER, Duration.ofMillis(50));

    /** For ordinary tests: the same ring, with timeouts that a busy machine does not reach. A failing origin is given up sooner. */
    public static final Timeouts STRETCHED = new Timeouts(
                    10, QUICK_RING.exceptions, RunningTime.PROCESS, Congestion.NONE)
            .with(Wait.PROBE, Duration.ofSeconds(20))
            .with(Wait.ORIGIN_PAUSE, Duration.ofMillis(100))
            .with(Wait.ORIGIN_FAULT_BRIEF, Duration.ofMillis(1_200))
            .with(Wait.ORIGIN_FAULT_RUNTIME, Duration.ofSeconds(2))
            .with(Wait.ORIGIN_FAULT_HUB, Duration.ofSeconds(30))
            .with(Wait.ORIGIN_FAULT, Duration.ofSeconds(10));

    /** The system property with which tests select the timeouts of a daemon process. */
    public static final String PROPERTY = "ringpull.timeouts";

    /** Returns the timeouts that {@link #PROPERTY} selects. */
    public static Timeouts ofProcess() {
        return switch (System.getProperty(PROPERTY, "")) {
            case "short" -> QUICK_RING;
            case "stretched" -> STRETCHED;
            default -> STANDARD.with(new Congestion(RunningTime.PROCESS));
        };
    }

    public Duration of(Wait wait) {
        return Duration.ofNanos(nanos(wait));
    }

    public long nanos(Wait wait) {
        Duration exception = exceptions.get(wait);
        long nanos = exception == null ? factor * wait.standard.toNanos() : exception.toNanos();
        return nanos * wait.growth(congestion.factor());
    }

    public int millis(Wait wait) {
        return Math.toIntExact(of(wait).toMillis());
    }

    public Timeouts with(Wait wait, Duration length) {
        Map<Wait, Duration> changed = new EnumMap<>(Wait.class);
        changed.putAll(exceptions);
        changed.put(wait, length);
        return new Timeouts(factor, Collections.unmodifiableMap(changed), clock, congestion);
    }

    /** Returns these timeouts, but with the standard lengths for some waits. */
    public Timeouts withStandard(Wait... waits) {
        Timeouts changed = this;
        for (Wait wait : waits) {
            changed = changed.with(wait, wait.standard);
        }
        return changed;
    }

    public Timeouts with(RunningTime other) {
        return new Timeouts(factor, exceptions, other, congestion);
    }

    public Timeouts with(Congestion other) {
        return new Timeouts(factor, exceptions, clock, other);
    }

    /** Returns timeouts that do not grow with the load, for a client that will not wait longer. */
    public Timeouts fixed() {
        return with(Congestion.NONE);
    }
}
