package ringpull.catalog.hub;

import java.time.Duration;
import java.util.Optional;
import ringpull.core.blob.Reason;
import ringpull.core.limits.Retry;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;

/**
 * Decides how long a request that the ring's records cannot answer waits for a slow or paused hub: a direct client would wait too. A failed
 * connection and a lasting outage fail at once, so that loaders turn to their own caches. Thread-safe.
 */
final class HubRecovery {
    /** A failure after this time without any is a new outage. */
    private static final Duration QUIET = Duration.ofMinutes(15);

    private final Timeouts timeouts;
    private boolean isFailing;
    private long firstFailureNanos;
    private long lastFailureNanos;

    HubRecovery(Timeouts timeouts) {
        this.timeouts = timeouts;
    }

    <T> T call(Retry.Call<T, HubFailed> request) throws HubFailed, InterruptedException {
        return new Retry(timeouts)
                .call(
                        Thread::sleep,
                        request,
                        failure -> failure instanceof HubFailed e && mayPass(e)
                                ? Retry.Temporary.ifPaused(Wait.ORIGIN_FAULT_HUB, e.retryAfter())
                                : Optional.empty());
    }

    private synchronized boolean mayPass(HubFailed failure) {
        if (failure.reason() != Reason.UNREACHABLE) {
            return failure.isBusy();
        }
        long nowNanos = timeouts.clock().getAsLong();
        if (!isFailing || nowNanos - lastFailureNanos > QUIET.toNanos()) {
            firstFailureNanos = nowNanos;
        }
        isFailing = true;
        lastFailureNanos = nowNanos;
        return nowNanos - firstFailureNanos < timeouts.nanos(Wait.ORIGIN_FAULT_HUB);
    }

    synchronized void hubHasAnswered() {
        isFailing = false;
    }
}
