package ringpull.transport.rdma;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** A cancellable task for a disk thread. {@link #ended} is called exactly once, whatever the outcome. */
abstract class DiskWork implements Runnable {
    private @Nullable Thread runner;
    private boolean cancelled;

    /** Does the work, which may block on disk I/O. The thread is interrupted if the task is cancelled. */
    abstract void work() throws IOException;

    /**
     * @param failure null on success
     */
    abstract void ended(@Nullable IOException failure);

    @Override
    public final void run() {
        IOException failure = null;
        if (!begin()) {
            failure = new IOException("cancelled");
        } else {
            try {
                work();
            } catch (IOException e) {
                failure = e;
            } catch (RuntimeException e) {
                failure = new IOException("internal error: " + e, e);
            }
            leave();
        }
        ended(failure);
    }

    private synchronized boolean begin() {
        runner = cancelled ? null : Thread.currentThread();
        return runner != null;
    }

    private synchronized void leave() {
        runner = null;
        boolean _ = Thread.interrupted(); // clear the interrupt, so that it does not affect the next task
    }

    final synchronized void cancel() {
        cancelled = true;
        Thread there = runner;
        if (there != null) {
            there.interrupt();
        }
    }
}
