package ringpull.cluster.ring;

import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;

/**
 * The ring's own clock. It follows the monotonic clock but never jumps ahead, so that after the process has been
 * paused, queued responses are handled before any member is suspected.
 */
final class Time {
    static final long MILLIS = 1_000_000L;
    static final long SECONDS = 1_000 * MILLIS;

    /** A time far in the future that can be added to without overflow. */
    static final long NEVER = Long.MAX_VALUE / 2;

    /** Maximum amount by which one step may advance the clock past the scheduled wake-up time. */
    static final long LATE_MAX_NANOS = 500 * MILLIS;

    private final Timeouts timeouts;
    private final Timeouts fixed;
    private long driverNanos;
    private boolean started;
    private long wakeAtNanos;
    private volatile long nowNanos;

    Time(Timeouts timeouts) {
        this.timeouts = timeouts;
        fixed = timeouts.fixed();
    }

    Timeouts timeouts() {
        return timeouts;
    }

    /** Time between anti-entropy rounds while a member is joining. */
    long joiningIntervalNanos() {
        return fixed.nanos(Wait.SYNC_INTERVAL) / 4;
    }

    /** How long gossip waits for more before it is pushed. */
    long pushDelayNanos() {
        return fixed.nanos(Wait.PUSH_INTERVAL) / 5;
    }

    /** A refutation does not slow down under load, because other members may still have their standard timeouts. */
    long pushIntervalNanos(boolean isRefutation) {
        return (isRefutation ? fixed : timeouts).nanos(Wait.PUSH_INTERVAL);
    }

    long nowNanos() {
        return nowNanos;
    }

    /** Advances the clock. Returns true if the step was longer than the driver may sleep: the process was stalled. */
    boolean advance(long driverNowNanos) {
        long beforeNanos = nowNanos; // only this thread writes
        long stepNanos = started ? driverNowNanos - driverNanos : 0;
        long maxNanos = Math.max(0, wakeAtNanos - beforeNanos) + LATE_MAX_NANOS;
        nowNanos = beforeNanos + Math.clamp(stepNanos, 0, maxNanos);
        started = true;
        driverNanos = driverNowNanos;
        return stepNanos > maxNanos;
    }

    /** Sets the time at which work is next due. The driver may sleep until then. */
    void sleepUntil(long atNanos) {
        wakeAtNanos = atNanos;
    }

    /** Returns the wake-up time on the driver's clock. */
    long driverWakeAtNanos() {
        return driverNanos + Math.min(Math.max(0, wakeAtNanos - nowNanos), NEVER / 2);
    }
}
