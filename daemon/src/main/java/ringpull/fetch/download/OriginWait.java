package ringpull.fetch.download;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import ringpull.core.limits.Retry;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.fetch.Fetch;
import ringpull.origin.OriginException;

/**
 * Decides how long a download waits for an origin that fails: for {@link Wait#ORIGIN_FAULT} while a client or a command waits for the blob, and
 * otherwise hardly at all. Any progress starts that time again. Thread-safe.
 */
final class OriginWait {
    private static final Duration POLL = Duration.ofMillis(50);

    private final BlobFetch fetch;
    private final Timeouts timeouts;
    private final Retry retry;
    private @Nullable OriginException failure;
    private long receivedBytes;
    private boolean hasAnswered;

    /** @param hasAnswered whether the server is known to be there, so that a failed connection is worth waiting for */
    OriginWait(BlobFetch fetch, boolean hasAnswered, Timeouts timeouts) {
        this.fetch = fetch;
        this.hasAnswered = hasAnswered;
        this.timeouts = timeouts;
        this.retry = new Retry(timeouts);
    }

    /** Records that the origin has begun to send the blob. */
    synchronized void answered() {
        hasAnswered = true;
        clear();
    }

    private void clear() {
        if (failure != null) {
            failure = null;
            retry.reset();
            fetch.paused(Optional.empty());
        }
    }

    private void clearAfterProgress() {
        if (fetch.receivedBytes() != receivedBytes) {
            receivedBytes = fetch.receivedBytes();
            clear();
        }
    }

    /** Returns whether a failure may pass while the download waits. */
    synchronized boolean isTemporary(OriginException cause) {
        return cause.retryAfter().isPositive() || (hasAnswered && cause.isUnanswered());
    }

    /** Records a failure, and returns the time until the next attempt. */
    synchronized Duration failed(OriginException cause) {
        clearAfterProgress();
        failure = cause;
        return retry.failed(cause.retryAfter());
    }

    /** Returns the failure if a download in a swarm should end. Other pullers get a moment to show that the origin serves them. */
    synchronized Optional<OriginException> givenUp() {
        clearAfterProgress();
        boolean isLasting = retry.hasFailedFor(Wait.ORIGIN_FAULT_BRIEF);
        if (isLasting) {
            publish();
        }
        return (isLasting || (receivedBytes == 0 && !fetch.isAwaited())) && isTooLate()
                ? Optional.ofNullable(failure)
                : Optional.empty();
    }

    private synchronized boolean isTooLate() {
        return !fetch.isAwaited() || retry.exceeds(Wait.ORIGIN_FAULT);
    }

    private synchronized void publish() {
        if (failure != null && failure.retryAfter().isPositive()) {
            fetch.paused(Optional.of(new Fetch.Pause(
                    failure.reason(),
                    String.valueOf(failure.getMessage()),
                    System.nanoTime() + retry.remaining().toNanos())));
        }
    }

    /**
     * Waits until the next attempt is due. Returns false if the download should end instead.
     *
     * @param hasNewSource ends the wait early
     */
    boolean await(OriginException cause, BooleanSupplier hasNewSource) throws InterruptedException {
        long dueNanos = now() + failed(cause).toNanos();
        publish();
        while (!isTooLate()) {
            long leftNanos = dueNanos - now();
            if (leftNanos <= 0 || hasNewSource.getAsBoolean()) {
                return true;
            }
            TimeUnit.NANOSECONDS.sleep(Math.min(leftNanos, POLL.toNanos()));
        }
        return false;
    }

    private long now() {
        return timeouts.clock().getAsLong();
    }
}
