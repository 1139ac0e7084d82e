package ringpull.core.limits;

import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;

/**
 * A monotonic clock that stops while this process does not run, for example because it is suspended or starved of CPU. Timeouts
 * that judge a peer use it, so that this node's own delays are not attributed to the peer. A heartbeat detects the delays, and
 * runs only while the clock is in use. Thread-safe.
 */
public final class RunningTime implements LongSupplier {
    /** The interval of the heartbeat. */
    public static final Duration BEAT = Duration.ofMillis(100);

    /** The clock stops when the last heartbeat is older than this. */
    private static final long GAP_NANOS_MAX = 2 * BEAT.toNanos();

    /** The heartbeat ends after so many beats without a reading. That is longer than the timeouts that use this clock. */
    private static final int IDLE_BEATS_MAX = 60;

    /** The heartbeat runs on virtual threads, so it is also late when the carrier threads are busy. */
    public static final RunningTime PROCESS = new RunningTime(
            System::nanoTime,
            CompletableFuture.delayedExecutor(
                    BEAT.toNanos(),
                    TimeUnit.NANOSECONDS,
                    task -> Thread.ofVirtual().name("heartbeat").start(task)));

    private final LongSupplier nanoTime;
    private final Executor afterBeat;
    private final LongSupplier skippedNanos;
    private final AtomicReference<State> state = new AtomicReference<>(new State(0, 0, false));
    private volatile int idleBeats;

    private record State(long beatAtNanos, long lostNanos, boolean isBeating) {
        long lostNanosAt(long nowNanos) {
            return lostNanos + (isBeating ? Math.max(0, nowNanos - beatAtNanos - GAP_NANOS_MAX) : 0);
        }
    }

    /** @param afterBeat runs a task after one {@link #BEAT} */
    public RunningTime(LongSupplier nanoTime, Executor afterBeat) {
        this(nanoTime, afterBeat, () -> 0);
    }

    private RunningTime(LongSupplier nanoTime, Executor afterBeat, LongSupplier skippedNanos) {
        this.nanoTime = nanoTime;
        this.afterBeat = afterBeat;
        this.skippedNanos = skippedNanos;
    }

    /** Returns a clock whose heartbeat runs on other threads, so that it stops while those are blocked. */
    public RunningTime beatingOn(Executor afterOtherBeat) {
        return new RunningTime(nanoTime, afterOtherBeat, skippedNanos);
    }

    /** Returns a clock that the caller can advance. The skipped time counts as running, and must not decrease. */
    RunningTime skipping(LongSupplier nanos) {
        return new RunningTime(nanoTime, afterBeat, nanos);
    }

    @Override
    public long getAsLong() {
        long nowNanos = nanoTime.getAsLong();
        return nowNanos - lostNanos(nowNanos) + skippedNanos.getAsLong();
    }

    private long lostNanos(long nowNanos) {
        if (idleBeats != 0) {
            idleBeats = 0;
        }
        State last = Objects.requireNonNull(state.get());
        if (!last.isBeating && state.compareAndSet(last, new State(nowNanos, last.lostNanos, true))) {
            afterBeat.execute(this::beat);
        }
        return last.lostNanosAt(nowNanos);
    }

    private void beat() {
        int idle = idleBeats + 1;
        idleBeats = idle;
        long nowNanos = nanoTime.getAsLong();
        State last = Objects.requireNonNull(state.get());
        state.set(new State(nowNanos, last.lostNanosAt(nowNanos), idle < IDLE_BEATS_MAX));
        if (idle < IDLE_BEATS_MAX) {
            afterBeat.execute(this::beat);
        }
    }

    /** Starts measuring an operation whose timeout is enforced by a library, in real time. */
    public Stopwatch start() {
        return new Stopwatch();
    }

    /** Measures one operation. */
    public final class Stopwatch {
        private final long startNanos = nanoTime.getAsLong();
        private final long lostBeforeNanos = lostNanos(startNanos);
        private final long skippedBeforeNanos = skippedNanos.getAsLong();

        private Stopwatch() {}

        /** The time since the start during which this process was running. */
        public Duration elapsed() {
            return Duration.ofNanos(getAsLong() - (startNanos - lostBeforeNanos + skippedBeforeNanos));
        }

        /** Whether this process has lost more than a fifth of the time, so that a timeout is no evidence against the peer. */
        public boolean wasDelayed() {
            long nowNanos = nanoTime.getAsLong();
            return 5 * (lostNanos(nowNanos) - lostBeforeNanos) > nowNanos - startNanos;
        }
    }
}
