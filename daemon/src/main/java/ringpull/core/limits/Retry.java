package ringpull.core.limits;

import com.google.common.collect.Comparators;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Function;

/**
 * The schedule on which failed requests to origins are repeated, and one caller's position in it. Callers choose only how long they wait. That
 * time counts from the first failure. Used by one thread at a time.
 */
public final class Retry {
    /**
     * The pauses after consecutive failures, in quarters of {@link Wait#ORIGIN_PAUSE}. The fifth ends after a little more than eight
     * seconds, so that a container runtime outlasts a fault of that length.
     */
    private static final int[] QUARTERS = {1, 4, 8, 10, 10, 20, 40};

    private final Timeouts timeouts;
    private int failures;
    private long firstFailureNanos;

    @FunctionalInterface
    public interface Call<T, E extends Exception> {
        T run() throws E, InterruptedException;
    }

    @FunctionalInterface
    public interface Sleep {
        void sleep(Duration duration) throws InterruptedException;
    }

    /**
     * A failure that may pass.
     *
     * @param limit how long the caller waits for that
     * @param retryAfter the rest of the origin's pause; zero if there is none
     */
    public record Temporary(Wait limit, Duration retryAfter) {
        /** Empty unless the origin is paused. */
        public static Optional<Temporary> ifPaused(Wait limit, Duration retryAfter) {
            return retryAfter.isPositive() ? Optional.of(new Temporary(limit, retryAfter)) : Optional.empty();
        }
    }

    public Retry(Timeouts timeouts) {
        this.timeouts = timeouts;
    }

    /** Returns the pause after a failure that follows so many earlier ones. */
    public static Duration pause(Timeouts timeouts, int earlierFailures) {
        return timeouts.of(Wait.ORIGIN_PAUSE)
                .multipliedBy(QUARTERS[Math.min(earlierFailures, QUARTERS.length - 1)])
                .dividedBy(4);
    }

    /** Returns the longest pause of the schedule. A caller checks a longer one at this interval, because a probe may have ended it. */
    public static Duration longestPause(Timeouts timeouts) {
        return pause(timeouts, Integer.MAX_VALUE);
    }

    /** Records a failure. Returns the time until the next attempt, or empty if that would be too late. */
    public Optional<Duration> next(Temporary failure) {
        long nowNanos = timeouts.clock().getAsLong();
        if (failures == 0) {
            firstFailureNanos = nowNanos;
        }
        Duration pause = failure.retryAfter.isPositive() ? failure.retryAfter : pause(timeouts, failures);
        failures++;
        return pause.plusNanos(nowNanos - firstFailureNanos).compareTo(timeouts.of(failure.limit)) > 0
                ? Optional.empty()
                : Optional.of(Comparators.min(pause, longestPause(timeouts)));
    }

    /** Like {@link #next}, but sleeps until the next attempt. Returns false if there is none. */
    public boolean await(Optional<Temporary> failure, Sleep sleep) throws InterruptedException {
        Optional<Duration> pause = failure.flatMap(this::next);
        if (pause.isPresent()) {
            sleep.sleep(pause.get());
        }
        return pause.isPresent();
    }

    /**
     * Returns the first result, or throws the last failure.
     *
     * @param classify returns empty for a failure that is final
     */
    public <T, E extends Exception> T call(
            Sleep sleep, Call<T, E> call, Function<Exception, Optional<Temporary>> classify)
            throws E, InterruptedException {
        while (true) {
            try {
                return call.run();
            } catch (InterruptedException e) {
                throw e;
            } catch (Exception e) {
                if (!await(classify.apply(e), sleep)) {
                    throw e;
                }
            }
        }
    }
}
