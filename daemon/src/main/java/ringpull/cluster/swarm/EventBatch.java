package ringpull.cluster.swarm;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The events that wait for the swarm. Consecutive chunks of one read become one event. On a fast link, checked chunks
 * also wait a few milliseconds for more, or until the next event or tick. Progress within a chunk always waits for one of those. Not thread-safe.
 */
public final class EventBatch {
    /** A checked chunk waits if the swarm has handled other events within this time. */
    private static final long GATHER_NANOS = 4 * SwarmLimits.MILLIS;

    private List<SwarmEvent> events = new ArrayList<>();

    /** The index of each read's latest chunks, unless another kind of event has followed them. */
    private final Map<Long, Integer> latest = new HashMap<>();

    private long takenAtNanos = -SwarmLimits.NEVER;
    private boolean isDue;

    public void add(SwarmEvent event, long nowNanos) {
        if (event instanceof SwarmEvent.ChunksReceived received) {
            isDue |= !received.isChecked() || nowNanos - takenAtNanos >= GATHER_NANOS;
            if (join(received)) {
                return;
            }
            latest.put(received.read(), events.size());
        } else {
            isDue |= !(event instanceof SwarmEvent.Progressed);
            latest.clear();
        }
        events.add(event);
    }

    private boolean join(SwarmEvent.ChunksReceived next) {
        Integer index = latest.get(next.read());
        if (index != null
                && events.get(index) instanceof SwarmEvent.ChunksReceived before
                && before.run().end() == next.run().first()
                && before.isChecked() == next.isChecked()
                && before.digest().equals(next.digest())) {
            ChunkRun both = new ChunkRun(before.run().first(), next.run().end());
            events.set(index, new SwarmEvent.ChunksReceived(next.digest(), next.read(), both, next.isChecked()));
            return true;
        }
        return false;
    }

    /** Returns whether the events must be handled now. Otherwise they must be handled before the next tick. */
    public boolean isDue() {
        return isDue;
    }

    public int size() {
        return events.size();
    }

    /** Removes and returns all events, in order. */
    public List<SwarmEvent> take(long nowNanos) {
        List<SwarmEvent> taken = events;
        if (taken.isEmpty()) {
            return List.of();
        }
        events = new ArrayList<>();
        latest.clear();
        takenAtNanos = nowNanos;
        isDue = false;
        return taken;
    }
}
