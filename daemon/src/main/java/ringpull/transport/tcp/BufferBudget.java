package ringpull.transport.tcp;

import java.util.ArrayDeque;
import java.util.Deque;

/**
 * Limits the total number of buffers that responses may hold, so that memory is bounded however many connections there
 * are and however slowly they read. Waiters are served in FIFO order. Thread-safe.
 */
final class BufferBudget {
    private final Deque<Runnable> waiting = new ArrayDeque<>();
    private int free;

    BufferBudget(int buffers) {
        this.free = buffers;
    }

    /**
     * Acquires a permit for one buffer and runs the callback, either immediately or on the thread that releases a
     * permit. The callback must not throw.
     */
    void take(Runnable withOne) {
        synchronized (this) {
            if (free == 0) {
                waiting.addLast(withOne);
                return;
            }
            free--;
        }
        withOne.run();
    }

    void giveBack() {
        Runnable next;
        synchronized (this) {
            next = waiting.pollFirst();
            if (next == null) {
                free++;
                return;
            }
        }
        next.run();
    }

    /** Returns the number of available permits. */
    synchronized int free() {
        return free;
    }
}
