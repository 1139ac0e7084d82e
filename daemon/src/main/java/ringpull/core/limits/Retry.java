package ringpull.core.limits;

import com.google.common.collect.Comparators;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * The schedule on which failed requests to origins are repeated, and one caller's position in it. Callers choose only how long they wait. That
 * time counts from the first failure. Thread-safe.
 */
public final class Retry {
    /**
     * The pauses after consecutive failures, in quarters of {@link Wait#ORIGIN_PAUSE}. The fifth ends after a little more than eight
     * seconds, so that a container runtime outlasts a fault of that length.
     */
    private static final int[] QUARTERS = {1, 4, 8, 10, 10, 20, 40};

    /** How often in a row a cut response is resumed at once, although it has made no progress. */
    private static final int RESUMES_MAX = 3;

    private final Timeouts timeouts;
    private int cuts;
    private int failures;
    private long firstFailureNanos;
    private long dueNanos;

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

    /** Starts the schedule again, because a request has succeeded. */
    public synchronized void reset() {
        cuts = 0;
        failures = 0;
    }

    /** Records a response that has ended early, and returns whether to request the rest. That needs no pause. */
    public synchronized boolean mayResume(boolean hasAdvanced) {
        if (hasAdvanced) {
            reset();
        }
        return hasAdvanced || cuts++ < RESUMES_MAX;
    }

    /** Like {@link #failed}, for a request without a response. The first one is repeated at once. */
    public synchronized Duration unanswered() {
        return cuts++ == 0 ? Duration.ZERO : failed(Duration.ZERO);
    }

    /**
     * Records a failure, and returns the time until the next attempt.
     *
     * @param retryAfter the rest of the origin's pause; zero if there is none
     */
    public synchronized Duration failed(Duration retryAfter) {
        long nowNanos = timeouts.clock().getAsLong();
        if (failures == 0) {
            firstFailureNanos = nowNanos;
        }
        Duration pause = retryAfter.isPositive() ? retryAfter : pause(timeouts, failures);
        failures++;
        dueNanos = nowNanos + Math.min(TimeUnit.NANOSECONDS.convert(pause), Long.MAX_VALUE / 2);
        return Comparators.min(pause, longestPause(timeouts));
    }

    /** The rest of the pause after the last failure. */
    public synchronized Duration remaining() {
        return Duration.ofNanos(dueNanos - timeouts.clock().getAsLong());
    }

    /** Whether the pause after the last failure ends too late for a caller with this limit. */
    public synchronized boolean exceeds(Wait limit) {
        return dueNanos - firstFailureNanos > timeouts.nanos(limit);
    }

    /** Whether the first failure was at least so long ago. */
    public synchronized boolean hasFailedFor(Wait time) {
        return failures > 0 && timeouts.clock().getAsLong() - firstFailureNanos >= timeouts.nanos(time);
    }

    /** Records a failure. Returns the time until the next attempt, or empty if that would be too late. */
    public synchronized Optional<Duration> next(Temporary failure) {
        Duration pause = failed(failure.retryAfter);
        return exceeds(failure.limit) ? Optional.empty() : Optional.of(pause);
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
