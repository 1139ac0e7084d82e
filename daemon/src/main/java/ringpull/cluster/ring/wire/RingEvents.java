package ringpull.cluster.ring.wire;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.cluster.ring.RingEvent;
import ringpull.core.blob.Digest;

/** The queue of events for the ring thread. Any thread may add events. */
final class RingEvents {
    static final int EVENTS_MAX = 8_192;
    private static final Logger LOG = LoggerFactory.getLogger(RingEvents.class);

    private final BlockingQueue<RingEvent> queue = new ArrayBlockingQueue<>(EVENTS_MAX);

    /** Pending changes to this node's inventory. Only the latest event per blob is kept, which bounds the size. */
    private final Map<Digest, RingEvent> ownChanges = new LinkedHashMap<>();

    private volatile boolean closed;

    /** Queues an event. Returns false if the queue is full. */
    boolean offer(RingEvent event) {
        return queue.offer(event);
    }

    /** Queues an event. If the queue is full, drops the event and logs a warning. */
    void add(RingEvent event) {
        if (!queue.offer(event) && !closed) {
            LOG.warn("the ring's event queue is full ({} events); dropped one event", EVENTS_MAX);
        }
    }

    /** Records that this node added or removed a blob. */
    void changeOwn(Digest digest, RingEvent event) {
        boolean isFirst;
        synchronized (ownChanges) {
            isFirst = ownChanges.isEmpty();
            // An addition must stay behind the removals that have made space for it.
            if (event instanceof RingEvent.Held) {
                ownChanges.remove(digest);
            }
            ownChanges.put(digest, event);
        }
        if (isFirst) {
            var _ = queue.offer(new RingEvent.Tick()); // a full queue means a tick will run soon anyway
        }
    }

    List<RingEvent> takeOwnChanges() {
        synchronized (ownChanges) {
            List<RingEvent> changes = new ArrayList<>(ownChanges.values());
            ownChanges.clear();
            return changes;
        }
    }

    /** Returns the next event, or null on timeout. */
    @Nullable
    RingEvent poll(long nanos) throws InterruptedException {
        return queue.poll(nanos, TimeUnit.NANOSECONDS);
    }

    /** Marks the queue as no longer consumed, so that dropped events are not logged. */
    void close() {
        closed = true;
    }
}
