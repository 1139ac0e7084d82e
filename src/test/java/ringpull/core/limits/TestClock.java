package ringpull.core.limits;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import ringpull.transport.Await;

/** The clock of some {@link Timeouts}, which a test advances instead of waiting. Thread-safe. */
public final class TestClock {
    private final AtomicLong skippedNanos = new AtomicLong();
    private final Timeouts timeouts;

    /** The clock also runs by itself, because it drives the swarm's ticks. */
    public TestClock(Timeouts lengths) {
        timeouts = lengths.with(lengths.clock().skipping(skippedNanos::get));
    }

    /** The standard timeouts, with a clock that shows only this value. */
    public static Timeouts showing(AtomicLong nanos) {
        return following(nanos::get);
    }

    /** The same for a clock of the caller. */
    public static Timeouts following(LongSupplier nanos) {
        return Timeouts.STANDARD.with(new RunningTime(() -> 0, _ -> {}).skipping(nanos));
    }

    public Timeouts timeouts() {
        return timeouts;
    }

    public void advance(Duration time) {
        skippedNanos.addAndGet(time.toNanos());
    }

    /** Advances the clock by the length of a wait. */
    public void advance(Wait wait) {
        advance(timeouts.of(wait));
    }

    /**
     * Runs the clock five times as fast until the condition holds. This is for tests in which a healthy source is being
     * asked too, because a jump would make it look silent. Time in which this process does not run is not counted.
     */
    public <E extends Exception> void advanceUntil(String what, Await.Condition<E> condition)
            throws E, InterruptedException {
        RunningTime.Stopwatch running = RunningTime.PROCESS.start();
        long before = skippedNanos.get();
        Await.until(what, () -> {
            skippedNanos.accumulateAndGet(before + 4 * running.elapsed().toNanos(), Math::max);
            return condition.holds();
        });
    }
}
