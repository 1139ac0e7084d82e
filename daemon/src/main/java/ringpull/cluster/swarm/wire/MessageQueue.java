package ringpull.cluster.swarm.wire;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import ringpull.v1.SwarmMessage;

/** The queue of outgoing messages for one member, which are sent in batches. Thread-safe. */
final class MessageQueue {
    /** Queue capacity. On overflow the oldest message is dropped; the protocol resends important ones. */
    static final int WAITING_MAX = 1_024;

    private static final int BATCH_BYTES = 1 << 20;

    private final Deque<SwarmMessage> waiting = new ArrayDeque<>();
    private boolean underWay;
    private long usedAtNanos;

    synchronized void add(SwarmMessage message, long nowNanos) {
        usedAtNanos = nowNanos;
        if (waiting.size() >= WAITING_MAX) {
            waiting.removeFirst();
        }
        waiting.addLast(message);
    }

    /** Returns true if the caller must send the queued messages, or false if sending is already in progress. */
    synchronized boolean takeTurn() {
        boolean begins = !underWay;
        underWay = true;
        return begins;
    }

    /** Removes and returns the next batch. An empty result means that sending is no longer in progress. */
    synchronized List<SwarmMessage> next() {
        List<SwarmMessage> batch = new ArrayList<>();
        int bytes = 0;
        while (!waiting.isEmpty() && bytes < BATCH_BYTES) {
            SwarmMessage message = waiting.removeFirst();
            bytes += message.getSerializedSize();
            batch.add(message);
        }
        underWay = !batch.isEmpty();
        return batch;
    }

    /** Discards the queued messages because the member is unreachable. */
    synchronized void fail() {
        waiting.clear();
        underWay = false;
    }

    synchronized boolean unusedFor(long nanos, long nowNanos) {
        return !underWay && waiting.isEmpty() && nowNanos - usedAtNanos > nanos;
    }
}
