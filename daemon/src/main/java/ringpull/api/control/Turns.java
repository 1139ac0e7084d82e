package ringpull.api.control;

import com.google.common.collect.HashMultiset;
import com.google.common.collect.Multiset;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.IntConsumer;

/** Limits how many callers run at once, and queues the others in order of arrival. Callers with the same owner share one turn. Thread-safe. */
final class Turns {
    private static final long RECHECK_MILLIS = 1_000;

    private final int atOnce;
    private final List<Object> waiting = new ArrayList<>();
    private final Multiset<Object> running = HashMultiset.create();

    Turns(int atOnce) {
        this.atOnce = atOnce;
    }

    /**
     * Returns when it is the caller's turn, which it ends with {@link #end}.
     *
     * @param ahead receives the caller's position in the queue if it must wait, and each change of it
     * @param isNeeded is asked repeatedly while the caller would have to wait. If it says no, this returns false, without a turn
     */
    boolean await(Object owner, IntConsumer ahead, BooleanSupplier isNeeded) throws InterruptedException {
        Object place = new Object();
        synchronized (this) {
            waiting.add(place);
        }
        try {
            int reportedPosition = -1;
            while (!begins(owner, place, reportedPosition)) {
                if (!isNeeded.getAsBoolean()) {
                    return false;
                }
                if (ahead(place) != reportedPosition) {
                    reportedPosition = ahead(place);
                    ahead.accept(reportedPosition);
                }
            }
            return true;
        } finally {
            leave(place);
        }
    }

    /** Waits until this request is next or its queue position changes, but only briefly. Returns true if it may start. */
    @SuppressWarnings("WaitNotInLoop") // the caller repeats it
    private synchronized boolean begins(Object owner, Object place, int reportedPosition) throws InterruptedException {
        if (ahead(place) == reportedPosition && !isNext(owner, place)) {
            wait(RECHECK_MILLIS);
        }
        if (!isNext(owner, place)) {
            return false;
        }
        running.add(owner);
        return true;
    }

    private synchronized int ahead(Object place) {
        return waiting.indexOf(place);
    }

    private boolean isNext(Object owner, Object place) {
        return running.contains(owner) || (running.elementSet().size() < atOnce && waiting.indexOf(place) == 0);
    }

    private synchronized void leave(Object place) {
        waiting.remove(place);
        notifyAll();
    }

    synchronized void end(Object owner) {
        running.remove(owner);
        notifyAll();
    }
}
