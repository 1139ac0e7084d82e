package ringpull.store;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.limits.Job;

/** Platform threads for what blocks on the disk for long: syncs, allocation, the index. */
final class DiskThreads implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(DiskThreads.class);
    private static final int THREADS = 4;
    private static final Duration CLOSE_WAIT_MAX = Duration.ofSeconds(60);

    private final ScheduledThreadPoolExecutor pool = new ScheduledThreadPoolExecutor(
            THREADS, Thread.ofPlatform().daemon().name("store-", 0).factory());

    interface Task<T> {
        T run() throws IOException;
    }

    interface Step {
        void run() throws IOException;
    }

    /** Like {@link #call}, for a task without a result. */
    void run(Step step) throws IOException {
        boolean _ = call(() -> {
            step.run();
            return true;
        });
    }

    /**
     * Runs the task and waits for it even if the calling thread is interrupted, so that the state of the files does not depend
     * on when a client disconnects.
     */
    <T> T call(Task<T> task) throws IOException {
        Future<T> result;
        try {
            result = pool.submit(task::run);
        } catch (RejectedExecutionException e) {
            throw new IOException("the store is closed", e);
        }
        boolean interrupted = false;
        try {
            while (true) {
                try {
                    return result.get();
                } catch (InterruptedException e) {
                    interrupted = true;
                } catch (ExecutionException e) {
                    throw rethrown(e);
                }
            }
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private static IOException rethrown(ExecutionException failure) {
        return switch (failure.getCause()) {
            case IOException e -> e;
            case RuntimeException e -> throw e;
            case Error e -> throw e;
            case null, default -> new IOException(failure);
        };
    }

    /** Runs the task asynchronously. Does nothing after the pool is closed. */
    void execute(Runnable task) {
        try {
            pool.execute(guarded(task));
        } catch (RejectedExecutionException e) {
            // Closing the store records what is present.
        }
    }

    void repeat(String name, Duration period, Runnable task) {
        Future<?> _ = pool.scheduleWithFixedDelay(
                new Job(name).guard(task), period.toNanos(), period.toNanos(), TimeUnit.NANOSECONDS);
    }

    /** Logs exceptions, which the pool would swallow. */
    private static Runnable guarded(Runnable task) {
        return () -> {
            try {
                task.run();
            } catch (RuntimeException e) {
                log.error("internal error in a background task of the store", e);
            }
        };
    }

    @Override
    public void close() {
        pool.shutdown();
        try {
            pool.awaitTermination(CLOSE_WAIT_MAX.toSeconds(), TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
