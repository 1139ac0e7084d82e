package ringpull.api.mirror.exchange;

import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import ringpull.fetch.Fetch;

/**
 * Waits for a change of a fetch that matters to the reader of one offset. Chunks that arrive elsewhere in the blob wake no
 * thread. Ends its subscription when closed.
 */
public final class FetchChanges implements AutoCloseable {
    private final BlockingQueue<Boolean> changed = new ArrayBlockingQueue<>(1);
    private final Fetch fetch;
    private final Fetch.Subscription subscription;
    private volatile View watched;

    /** All that a response needs to know about a fetch in order to continue at an offset. */
    private record View(
            long offset,
            Fetch.State state,
            OptionalLong sizeBytes,
            boolean isSizeSure,
            boolean isVerified,
            String mediaType,
            long releasedEnd,
            long arrivedEnd,
            Optional<Fetch.Pause> pause) {
        static View of(Fetch fetch, long offset) {
            return new View(
                    offset,
                    fetch.state(),
                    fetch.sizeBytes(),
                    fetch.isSizeSure(),
                    fetch.isVerified(),
                    fetch.mediaType(),
                    fetch.releasedEnd(offset),
                    fetch.arrivedEnd(offset),
                    fetch.pause());
        }
    }

    public FetchChanges(Fetch fetch) {
        this.fetch = fetch;
        watched = View.of(fetch, 0);
        subscription = fetch.onChange(this::compare);
    }

    /** Runs an action when the fetch ends, or now if it has ended. The action may run more than once. */
    public static Fetch.Subscription onEnd(Fetch fetch, Runnable action) {
        Runnable ifEnded = () -> {
            if (fetch.state() != Fetch.State.RUNNING) {
                action.run();
            }
        };
        Fetch.Subscription subscription = fetch.onChange(ifEnded);
        ifEnded.run();
        return subscription;
    }

    private void compare() {
        View before = watched;
        if (!before.equals(View.of(fetch, before.offset))) {
            changed.offer(Boolean.TRUE);
        }
    }

    /** Starts to watch this offset. Call it before reading the fetch's values, so that no later change is missed. */
    public void watch(long offset) {
        changed.clear();
        watched = View.of(fetch, offset);
    }

    /** Returns true after a change since the last call of {@link #watch}, or false after this time. */
    public boolean await(long nanos) throws InterruptedException {
        return changed.poll(nanos, TimeUnit.NANOSECONDS) != null;
    }

    @Override
    public void close() {
        subscription.close();
    }
}
