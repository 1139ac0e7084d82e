package ringpull.jobs.unpack;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;

/**
 * Decides when a held response gives up its download slot. containerd 2 shares three slots among all pulls by default, and a response
 * keeps one until it ends. If the response is cut, containerd queues behind the other downloads, and then requests the rest. Each cut
 * uses up one byte of the config, so responses are cut quickly only while another pull is active. Thread-safe.
 *
 * <p>The mirror cannot tell a pull that waits for a slot from one that was cancelled meanwhile, so the work continues
 * in both cases.
 */
final class DownloadSlots {
    /** The least time between two cuts of one response. */
    static final Duration TURN = Duration.ofMillis(200);

    /** A pull asks for its next slot at most this long after its last request. */
    private static final Duration NEXT_REQUEST_FOLLOWS = Duration.ofSeconds(2);

    private static final int HOLDS_MAX = 16;

    private final LongSupplier nanoTime;
    private final AtomicInteger holds = new AtomicInteger();
    private volatile long requestNanos;

    DownloadSlots(LongSupplier nanoTime) {
        this.nanoTime = nanoTime;
        requestNanos = nanoTime.getAsLong() - NEXT_REQUEST_FOLLOWS.toNanos();
    }

    /** Counts a held pull, until {@link #release}. Returns false if there are too many. */
    boolean tryHold() {
        return holds.getAndUpdate(count -> Math.min(count + 1, HOLDS_MAX)) < HOLDS_MAX;
    }

    void release() {
        holds.decrementAndGet();
    }

    /** Notes a request of containerd that does not resume a response. */
    void requested() {
        requestNanos = nanoTime.getAsLong();
    }

    /** Whether responses take turns. Two are enough, because containerd may have fewer slots, and one pull may wait for the other. */
    boolean areScarce() {
        return holds.get() > 1;
    }

    /** Whether another pull is probably waiting for a slot now. */
    boolean areAwaited() {
        return areScarce() && nanoTime.getAsLong() - requestNanos < NEXT_REQUEST_FOLLOWS.toNanos();
    }
}
