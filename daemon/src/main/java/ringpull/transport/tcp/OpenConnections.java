package ringpull.transport.tcp;

import io.netty.channel.Channel;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** Tracks the connections from other members to this node, and limits their number. Thread-safe. */
final class OpenConnections {
    private final int max;
    private final Set<Channel> answering = new HashSet<>();
    private final LinkedHashSet<Channel> waiting = new LinkedHashSet<>();
    private final CountDownLatch allAnswered = new CountDownLatch(1);
    private boolean stopping;

    OpenConnections(int max) {
        this.max = max;
    }

    /**
     * Registers a new connection. At the limit, closes the connection that has been idle longest. Returns false if none
     * is idle, or if the server is stopping.
     */
    boolean admit(Channel channel) {
        Channel oldest = null;
        synchronized (this) {
            if (stopping) {
                return false;
            }
            if (answering.size() + waiting.size() >= max) {
                if (waiting.isEmpty()) {
                    return false;
                }
                oldest = waiting.removeFirst();
            }
            waiting.add(channel);
        }
        if (oldest != null) {
            var _ = oldest.close();
        }
        return true;
    }

    /** Marks a connection as sending a response. Returns false if it was closed or the server is stopping. */
    synchronized boolean answering(Channel channel) {
        if (stopping || !waiting.remove(channel)) {
            return false;
        }
        return answering.add(channel);
    }

    /** Marks a connection as idle again. Returns false if it was closed or the server is stopping. */
    synchronized boolean waiting(Channel channel) {
        if (answering.remove(channel)) {
            waiting.addLast(channel);
        }
        checkAnswered();
        return !stopping && waiting.contains(channel);
    }

    synchronized void closed(Channel channel) {
        answering.remove(channel);
        waiting.remove(channel);
        checkAnswered();
    }

    /** Signals the end of the last response during shutdown. No new response can start once stopping is set. */
    private void checkAnswered() {
        if (stopping && answering.isEmpty()) {
            allAnswered.countDown();
        }
    }

    synchronized int answeringCount() {
        return answering.size();
    }

    synchronized int count() {
        return answering.size() + waiting.size();
    }

    @Override
    public synchronized String toString() {
        return "answering " + answering + ", waiting " + waiting;
    }

    /** Rejects new connections and closes idle ones. The others are closed when the grace period ends. */
    void stop(long graceNanos) throws InterruptedException {
        List<Channel> idle;
        synchronized (this) {
            stopping = true;
            checkAnswered();
            idle = new ArrayList<>(waiting);
        }
        closeAll(idle);
        try {
            boolean _ = allAnswered.await(graceNanos, TimeUnit.NANOSECONDS);
        } finally {
            List<Channel> late;
            synchronized (this) {
                late = new ArrayList<>(answering);
            }
            closeAll(late);
        }
    }

    private static void closeAll(List<Channel> channels) {
        for (Channel channel : channels) {
            var _ = channel.close();
        }
    }
}
