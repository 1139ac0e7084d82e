package ringpull.catalog.image;

import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.fetch.Fetch;

/** Waits for a fetch, polls its progress, and gives up if it stalls. */
final class FetchWait {

    private static final long TICK_MILLIS = 200;

    private final Timeouts timeouts;
    private final Predicate<Fetch.Pause> outlasts;

    FetchWait(Timeouts timeouts) {
        this(timeouts, _ -> true);
    }

    private FetchWait(Timeouts timeouts, Predicate<Fetch.Pause> outlasts) {
        this.timeouts = timeouts;
        this.outlasts = outlasts;
    }

    /** Returns a wait that also fails at each pause of the origin for which the condition does not hold. */
    FetchWait outlasting(Predicate<Fetch.Pause> condition) {
        return new FetchWait(timeouts, outlasts.and(condition));
    }

    /** For a manifest or a config. A registry's limit on pulls lasts for hours, and a login may avoid it. */
    FetchWait outlastingOnlyShortLimits() {
        long dueNanos = System.nanoTime() + timeouts.nanos(Wait.ORIGIN_FAULT_RUNTIME);
        return outlasting(pause -> pause.reason() != Reason.BUSY || pause.untilNanos() - dueNanos <= 0);
    }

    /** Called five times a second while the fetch runs, and once when it has ended. */
    interface Observer {
        void at(Fetch fetch) throws PullFailed;
    }

    /** Returns when the blob is verified and stored. Throws if the fetch fails or stalls, or if the observer throws. */
    void await(Fetch fetch, Observer observer) throws PullFailed, InterruptedException {
        CountDownLatch ended = new CountDownLatch(1);
        try (Fetch.Subscription _ = fetch.onChange(() -> countDownIfEnded(fetch, ended))) {
            countDownIfEnded(fetch, ended);
            long received = fetch.receivedBytes();
            long movedAt = timeouts.clock().getAsLong();
            boolean over = false;
            while (!over) {
                observer.at(fetch);
                over = ended.await(TICK_MILLIS, TimeUnit.MILLISECONDS);
                Optional<Fetch.Pause> pause =
                        over ? Optional.empty() : fetch.pause().filter(outlasts.negate());
                if (pause.isPresent()) {
                    throw PullFailed.of(
                            fetch.digest().toString(),
                            pause.get().reason(),
                            pause.get().detail());
                }
                long now = timeouts.clock().getAsLong();
                if (fetch.receivedBytes() != received) {
                    received = fetch.receivedBytes();
                    movedAt = now;
                } else if (!over && now - movedAt > timeouts.nanos(Wait.FETCH_STALL)) {
                    throw PullFailed.of(
                            fetch.digest().toString(),
                            Reason.STALLED,
                            "no byte for " + timeouts.of(Wait.FETCH_STALL).toMinutes() + " min");
                }
            }
        }
        observer.at(fetch);
        if (fetch.state() == Fetch.State.FAILED) {
            throw PullFailed.of(fetch.digest().toString(), fetch.failureReason(), fetch.failureDetail());
        }
    }

    /** Throws if the actual size is known and differs from the descriptor's. */
    static void checkSize(Digest digest, long promised, OptionalLong actual) throws PullFailed {
        if (actual.isPresent() && actual.getAsLong() != promised) {
            throw PullFailed.of(
                    digest.toString(),
                    Reason.MALFORMED,
                    "the manifest says " + promised + " bytes, but the blob has " + actual.getAsLong());
        }
    }

    private static void countDownIfEnded(Fetch fetch, CountDownLatch ended) {
        if (fetch.state() != Fetch.State.RUNNING) {
            ended.countDown();
        }
    }
}
