package ringpull.catalog.image;

import java.time.Duration;
import java.util.OptionalLong;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.fetch.Fetch;

/** Waits for a fetch, polls its progress, and gives up if it stalls. */
final class FetchWait {
    /** Timeout without progress. A cache may load a whole layer before it responds, and origins wait 15 minutes for that. */
    static final Duration STALL_MAX = Duration.ofMinutes(16);

    private static final long TICK_MILLIS = 200;

    private final LongSupplier nanoTime;

    FetchWait(LongSupplier nanoTime) {
        this.nanoTime = nanoTime;
    }

    /** Called five times a second while the fetch runs, and once when it has ended. */
    interface Observer {
        void at(Fetch fetch) throws ImageFailed;
    }

    /** Returns when the blob is verified and stored. Throws if the fetch fails or stalls, or if the observer throws. */
    void await(Fetch fetch, Observer observer) throws ImageFailed, InterruptedException {
        CountDownLatch ended = new CountDownLatch(1);
        try (Fetch.Subscription _ = fetch.onChange(() -> countDownIfEnded(fetch, ended))) {
            countDownIfEnded(fetch, ended);
            long received = fetch.receivedBytes();
            long movedAt = nanoTime.getAsLong();
            boolean over = false;
            while (!over) {
                observer.at(fetch);
                over = ended.await(TICK_MILLIS, TimeUnit.MILLISECONDS);
                long now = nanoTime.getAsLong();
                if (fetch.receivedBytes() != received) {
                    received = fetch.receivedBytes();
                    movedAt = now;
                } else if (!over && now - movedAt > STALL_MAX.toNanos()) {
                    throw ImageFailed.of(
                            fetch.digest().toString(), Reason.STALLED, "no byte for " + STALL_MAX.toMinutes() + " min");
                }
            }
        }
        observer.at(fetch);
        if (fetch.state() == Fetch.State.FAILED) {
            throw ImageFailed.of(fetch.digest().toString(), fetch.failureReason(), fetch.failureDetail());
        }
    }

    /** Throws if the actual size is known and differs from the descriptor's. */
    static void checkSize(Digest digest, long promised, OptionalLong actual) throws ImageFailed {
        if (actual.isPresent() && actual.getAsLong() != promised) {
            throw ImageFailed.of(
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
