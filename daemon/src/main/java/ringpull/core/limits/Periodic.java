package ringpull.core.limits;

import com.google.common.base.Preconditions;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Repeats one task on its own thread, so a task that blocks delays no other. The period counts from the end of each run. An
 * exception does not end the repetition; see {@link Job}. Thread-safe.
 */
public final class Periodic implements AutoCloseable {
    private final Thread.Builder builder;
    private final Job job;
    private final CountDownLatch stopped = new CountDownLatch(1);
    private volatile @Nullable Thread thread;

    @FunctionalInterface
    public interface Task {
        void run() throws InterruptedException;
    }

    private Periodic(Thread.Builder builder, String name) {
        this.builder = builder.name(name);
        this.job = new Job(name);
    }

    /** For a task that makes long native calls, or that must run while all carrier threads are busy. */
    public static Periodic platform(String name) {
        return new Periodic(Thread.ofPlatform().daemon(), name);
    }

    public static Periodic virtual(String name) {
        return new Periodic(Thread.ofVirtual(), name);
    }

    /** Runs the task for the first time after one period. */
    public void start(Duration period, Task task) {
        start(period, task, false);
    }

    /** Runs the task for the first time at once. */
    public void startNow(Duration period, Task task) {
        start(period, task, true);
    }

    private void start(Duration period, Task task, boolean now) {
        Preconditions.checkArgument(period.isPositive(), "the period must be positive");
        Preconditions.checkState(thread == null, "already started");
        Thread own = builder.unstarted(() -> repeat(period, task, now));
        thread = own;
        own.start();
    }

    private void repeat(Duration period, Task task, boolean now) {
        try {
            if (now) {
                job.run(task::run);
            }
            while (!stopped.await(period.toNanos(), TimeUnit.NANOSECONDS)) {
                job.run(task::run);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Waits within a run, and ends that run if the repetition is stopped. */
    public void pause(Duration duration) throws InterruptedException {
        if (stopped.await(duration.toNanos(), TimeUnit.NANOSECONDS)) {
            throw new InterruptedException("the task was stopped");
        }
    }

    /** Ends the repetition. A run that has begun continues. */
    public void stop() {
        job.end();
        stopped.countDown();
    }

    public boolean isStopped() {
        return stopped.getCount() == 0;
    }

    /** Waits for the last run to end. Returns false on timeout. An interrupt ends the wait, and stays set. */
    public boolean awaitEnd(Duration timeout) {
        Thread own = thread;
        try {
            return own == null || own.join(timeout);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return true;
        }
    }

    /** Ends the repetition, and interrupts a run that has begun. Does not wait for it. */
    @Override
    public void close() {
        stop();
        Thread own = thread;
        if (own != null) {
            own.interrupt();
        }
    }
}
