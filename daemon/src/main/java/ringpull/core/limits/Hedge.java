package ringpull.core.limits;

import com.google.common.base.Throwables;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Asks several sources in order. The next one is asked as soon as all earlier ones have failed or are silent, and the silent ones
 * keep running with their own timeouts. The first answer wins. Closing interrupts the other attempts and releases their answers.
 * Silence is measured in {@link RunningTime}. Used by one thread.
 *
 * @param <T> an answer
 * @param <E> a failure that is final, so that no other source is waited for
 */
public final class Hedge<T, E extends Exception> implements AutoCloseable {

    /** A source that stays busy is pinged less often, down to once in about this time. */
    private static final long PING_PAUSE_NANOS_MAX = TimeUnit.SECONDS.toNanos(10);

    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private final Class<E> failureType;
    private final Consumer<? super T> release;
    private final RunningTime clock;
    private final Timeouts timeouts;
    private final Queue<Attempt<T, E>> waiting = new ArrayDeque<>();
    private final List<Running> running = new ArrayList<>();
    private final List<Thread> pings = new ArrayList<>();
    private @Nullable T answer;
    private @Nullable Throwable failure;
    private boolean isDecided;

    /** The request to one source. */
    @FunctionalInterface
    public interface Attempt<T, E extends Exception> {
        /** Runs on its own virtual thread. Returns empty if the next source should be asked. */
        Optional<T> call() throws E, InterruptedException;

        /** Asks a source that has not answered for half of {@link Wait#SILENCE} whether it is working. If so, it is not silent. May block. */
        default boolean ping() throws InterruptedException {
            return false;
        }

        /**
         * Whether the next source should be asked too. Must not block.
         *
         * @param timedOut whether neither the call nor a ping was answered for {@link Wait#SILENCE}
         */
        default boolean isSilent(boolean timedOut) {
            return timedOut;
        }

        /** Returns an attempt whose silence is detected elsewhere, in place of pings and the timeout. */
        static <T, E extends Exception> Attempt<T, E> silentIf(BooleanSupplier isSilent, Attempt<T, E> attempt) {
            return new Attempt<>() {
                @Override
                public Optional<T> call() throws E, InterruptedException {
                    return attempt.call();
                }

                @Override
                public boolean isSilent(boolean timedOut) {
                    return isSilent.getAsBoolean();
                }
            };
        }

        /** Returns an attempt with this {@link #ping}. */
        static <T, E extends Exception> Attempt<T, E> pinged(Ping ping, Attempt<T, E> attempt) {
            return new Attempt<>() {
                @Override
                public Optional<T> call() throws E, InterruptedException {
                    return attempt.call();
                }

                @Override
                public boolean ping() throws InterruptedException {
                    return ping.isAnswered();
                }
            };
        }
    }

    /** See {@link Attempt#ping}. */
    @FunctionalInterface
    public interface Ping {
        boolean isAnswered() throws InterruptedException;
    }

    /** @param release disposes of an answer that is not used; must not throw */
    public Hedge(Class<E> failureType, Consumer<? super T> release, Timeouts timeouts) {
        this.failureType = failureType;
        this.release = release;
        this.clock = timeouts.clock();
        this.timeouts = timeouts;
    }

    /** Returns the first answer of these sources; empty if none has one. A single source is asked on the calling thread. */
    public static <T, E extends Exception> Optional<T> first(
            List<? extends Attempt<T, E>> attempts,
            Class<E> failureType,
            Consumer<? super T> release,
            Timeouts timeouts)
            throws E, InterruptedException {
        if (attempts.size() == 1) {
            return attempts.getFirst().call();
        }
        try (Hedge<T, E> hedge = new Hedge<>(failureType, release, timeouts)) {
            attempts.forEach(hedge::add);
            return hedge.take();
        }
    }

    /** The same, for answers that hold no resources and attempts that report no failures. */
    public static <T> Optional<T> first(List<? extends Attempt<T, RuntimeException>> attempts, Timeouts timeouts)
            throws InterruptedException {
        return first(attempts, RuntimeException.class, _ -> {}, timeouts);
    }

    /** Appends a source. Attempts are started only during {@link #await} and {@link #take}. */
    public synchronized void add(Attempt<T, E> attempt) {
        waiting.add(attempt);
    }

    /** Waits until there is an outcome or all attempts have ended. Returns false on timeout. */
    public synchronized boolean await(Duration timeout) throws InterruptedException {
        long startNanos = clock.getAsLong();
        while (!isDecided) {
            long nowNanos = clock.getAsLong();
            running.forEach(one -> one.pingIfDue(nowNanos));
            if (!waiting.isEmpty() && running.stream().allMatch(one -> one.isSilent(nowNanos))) {
                Running next = new Running(waiting.remove(), nowNanos);
                running.add(next);
                next.thread.start();
            }
            if (running.isEmpty()) {
                return true;
            }
            long leftNanos = timeout.toNanos() - (nowNanos - startNanos);
            if (leftNanos <= 0) {
                return false;
            }
            TimeUnit.NANOSECONDS.timedWait(this, Math.min(POLL_NANOS, leftNanos));
        }
        return true;
    }

    /** Whether a source has answered. Does not block. */
    public synchronized boolean hasAnswer() {
        return answer != null;
    }

    /** Waits for the first answer, which the caller then owns. Returns empty if no source has one. */
    public synchronized Optional<T> take() throws E, InterruptedException {
        var _ = await(Duration.ofNanos(Long.MAX_VALUE));
        Throwable thrown = failure;
        if (thrown != null) {
            Throwables.throwIfInstanceOf(thrown, failureType);
            Throwables.throwIfInstanceOf(thrown, InterruptedException.class);
            Throwables.throwIfUnchecked(thrown);
            throw new IllegalStateException(thrown);
        }
        Optional<T> taken = Optional.ofNullable(answer);
        answer = null;
        return taken;
    }

    /** Returns whether this outcome is the first, and so was accepted. */
    private synchronized boolean ended(Running attempt, @Nullable T value, @Nullable Throwable thrown) {
        running.remove(attempt);
        notifyAll();
        if (isDecided || (value == null && thrown == null)) {
            return false;
        }
        isDecided = true;
        answer = value;
        failure = thrown;
        return true;
    }

    @Override
    public void close() {
        List<Thread> threads;
        T unused;
        synchronized (this) {
            isDecided = true;
            unused = answer;
            answer = null;
            threads = new ArrayList<>(pings);
            running.forEach(one -> threads.add(one.thread));
        }
        threads.forEach(Thread::interrupt);
        if (unused != null) {
            release.accept(unused);
        }
    }

    /** An attempt that has started. */
    private final class Running {
        private final Attempt<T, E> attempt;
        private final Thread thread;
        private final long startNanos;
        private volatile long quietSinceNanos;
        private long pingedForNanos;

        Running(Attempt<T, E> attempt, long nowNanos) {
            this.attempt = attempt;
            this.startNanos = nowNanos;
            this.quietSinceNanos = nowNanos;
            this.pingedForNanos = nowNanos - 1;
            this.thread =
                    Thread.ofVirtual().name("hedge").unstarted(ClientShare.inherit(ResponseWatch.inherit(this::call)));
        }

        private void call() {
            T value;
            try {
                value = attempt.call().orElse(null);
            } catch (Throwable e) {
                var _ = ended(this, null, e);
                return;
            }
            if (!ended(this, value, null) && value != null) {
                release.accept(value);
            }
        }

        /** A source has had 100 ms to answer before it can count as silent. */
        boolean isSilent(long nowNanos) {
            return nowNanos - startNanos >= POLL_NANOS
                    && attempt.isSilent(nowNanos - quietSinceNanos >= timeouts.nanos(Wait.SILENCE));
        }

        /** Sends one ping for each period of silence, unless there is no other source to ask. */
        void pingIfDue(long nowNanos) {
            long sinceNanos = quietSinceNanos;
            if (!waiting.isEmpty()
                    && pingedForNanos != sinceNanos
                    && nowNanos - sinceNanos >= timeouts.nanos(Wait.SILENCE) / 2) {
                pingedForNanos = sinceNanos;
                pings.removeIf(ping -> !ping.isAlive());
                pings.add(Thread.ofVirtual().name("hedge-ping").start(this::ping));
            }
        }

        private void ping() {
            try {
                if (attempt.ping()) {
                    long nowNanos = clock.getAsLong();
                    quietSinceNanos = nowNanos + Math.min((nowNanos - startNanos) / 4, PING_PAUSE_NANOS_MAX);
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt(); // the hedge was closed
            }
        }
    }
}
