package ringpull.catalog.image;

import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.fetch.Fetch;

/** Waits for a fetch, polls its progress, and gives up if it stalls. */
final class FetchWait {

    private static final long TICK_MILLIS = 200;

    private final Timeouts timeouts;
    private final BooleanSupplier outlastsPause;

    FetchWait(Timeouts timeouts) {
        this(timeouts, () -> true);
    }

    private FetchWait(Timeouts timeouts, BooleanSupplier outlastsPause) {
        this.timeouts = timeouts;
        this.outlastsPause = outlastsPause;
    }

    /** Returns a wait that fails at an origin's pause, unless the condition holds. */
    FetchWait outlastingPausesWhile(BooleanSupplier condition) {
        return new FetchWait(timeouts, condition);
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
                Optional<Fetch.Pause> pause = over || outlastsPause.getAsBoolean() ? Optional.empty() : fetch.pause();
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

    /** Like {@link #await}, but outlasts only a short rate limit. A registry's limit on pulls lasts for hours, and a login may avoid it. */
    void awaitManifest(Fetch fetch, Observer observer) throws PullFailed, InterruptedException {
        long dueNanos = System.nanoTime() + timeouts.nanos(Wait.ORIGIN_FAULT_RUNTIME);
        await(fetch, running -> {
            observer.at(running);
            Optional<Fetch.Pause> limit =
                    running.pause().filter(pause -> pause.reason() == Reason.BUSY && pause.untilNanos() - dueNanos > 0);
            if (limit.isPresent() && running.state() == Fetch.State.RUNNING) {
                throw PullFailed.of(
                        fetch.digest().toString(), Reason.BUSY, limit.get().detail());
            }
        });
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
