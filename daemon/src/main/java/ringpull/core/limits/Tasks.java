package ringpull.core.limits;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Runs blocking calls on virtual threads, and waits for results. Each method that waits takes a function that converts a task's
 * exception to the one that the caller throws. The threads do not inherit the caller's {@link ClientShare},
 * unless a method says so.
 */
public final class Tasks {
    private Tasks() {}

    /** Starts a call on its own thread. Cancelling the future interrupts it. */
    public static <T> Future<T> start(String name, Callable<T> call) {
        FutureTask<T> task = new FutureTask<>(call);
        Thread.ofVirtual().name(name).start(task);
        return task;
    }

    /**
     * Like {@link #start}, within the caller's {@link ClientShare}.
     *
     * @param release releases a result that arrives after the cancellation; must not throw
     */
    public static <T> Future<T> startForClient(String name, Callable<T> call, Consumer<T> release) {
        FutureTask<T> task = new FutureTask<>(call) {
            @Override
            protected void set(T result) {
                super.set(result);
                if (isCancelled()) {
                    release.accept(result);
                }
            }
        };
        Thread.ofVirtual().name(name).start(ClientShare.inherit(task));
        return task;
    }

    /**
     * Runs a call as {@link #startForClient} does. On timeout, cancels it and returns empty.
     *
     * @throws IllegalStateException with the call's exception as its cause
     */
    public static <T> Optional<T> inTime(String name, Callable<T> call, Consumer<T> release, long nanos)
            throws InterruptedException {
        Future<T> task = startForClient(name, call, release);
        Optional<T> result = Optional.empty();
        try {
            result = within(Duration.ofNanos(nanos), task, e -> new IllegalStateException(name + " failed", e));
            return result;
        } finally {
            if (result.isEmpty() && !task.cancel(true) && task.state() == Future.State.SUCCESS) {
                release.accept(task.resultNow());
            }
        }
    }

    /**
     * Runs a call for each item, and returns the completed futures in the items' order. A failure does not stop the other calls.
     * If the caller is interrupted, the calls are interrupted too, and have ended when this method throws.
     *
     * @param name the prefix of the thread names
     */
    public static <I, T> List<Future<T>> inParallel(
            String name, int atOnce, Collection<I> items, Function<I, Callable<T>> call) throws InterruptedException {
        try (ExecutorService threads = Executors.newFixedThreadPool(
                Math.max(1, atOnce), Thread.ofVirtual().name(name + "-", 0).factory())) {
            return threads.invokeAll(items.stream().map(call).toList());
        }
    }

    public static <T, E extends Exception> T result(Future<T> task, Function<Throwable, E> failure)
            throws E, InterruptedException {
        try {
            return task.get();
        } catch (ExecutionException e) {
            throw failure.apply(Objects.requireNonNullElse(e.getCause(), e));
        }
    }

    /** Waits for the tasks in order, and throws at the first one that has failed. */
    public static <T, E extends Exception> List<T> results(List<Future<T>> tasks, Function<Throwable, E> failure)
            throws E, InterruptedException {
        List<T> results = new ArrayList<>();
        for (Future<T> task : tasks) {
            results.add(result(task, failure));
        }
        return results;
    }

    /** Returns empty on timeout. The task then keeps running, and the caller may wait again or cancel it. */
    public static <T, E extends Exception> Optional<T> within(
            Duration timeout, Future<T> task, Function<Throwable, E> failure) throws E, InterruptedException {
        try {
            return Optional.of(task.get(timeout.toNanos(), TimeUnit.NANOSECONDS));
        } catch (TimeoutException e) {
            return Optional.empty();
        } catch (ExecutionException e) {
            throw failure.apply(Objects.requireNonNullElse(e.getCause(), e));
        }
    }

    /** Like {@link #within}, but also returns empty if the task has failed. */
    public static <T> Optional<T> tryWithin(Duration timeout, Future<T> task) throws InterruptedException {
        try {
            return within(timeout, task, ExecutionException::new);
        } catch (ExecutionException e) {
            return Optional.empty();
        }
    }

    /** Passes an exception of this type on. Any other failure is an internal error. */
    public static <E extends Exception> Function<Throwable, E> only(Class<E> expected) {
        return failure -> {
            if (!expected.isInstance(failure)) {
                throw new IllegalStateException(failure);
            }
            return expected.cast(failure);
        };
    }

    /** Passes an {@link IOException} on, and wraps any other failure in one. */
    public static IOException asIOException(Throwable failure) {
        return failure instanceof IOException io ? io : new IOException(failure);
    }

    /** An interrupt, as after a client's hang-up, closes the file that the thread is reading. That is no failure of the file. */
    public static void throwIfInterrupted(IOException failure) throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException(failure.toString());
        }
    }
}
