package ringpull.core.limits;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Follows the requests of one lookup at an origin, which may need a challenge, a token and redirects. That tells a slow origin from a silent
 * one. Thread-safe.
 */
public final class ResponseWatch {
    private static final ScopedValue<ResponseWatch> CURRENT = ScopedValue.newInstance();

    private final RunningTime clock;
    private final AtomicBoolean mayIgnorePause;
    private final AtomicLong heardNanos;
    private volatile boolean hasSent;
    private volatile boolean hasHeard;
    private volatile boolean hasFailed;
    private volatile Optional<String> outage = Optional.empty();

    /** @param ignoresPause whether the first attempt is sent even if such requests are paused */
    public ResponseWatch(RunningTime clock, boolean ignoresPause) {
        this.clock = clock;
        this.mayIgnorePause = new AtomicBoolean(ignoresPause);
        this.heardNanos = new AtomicLong(clock.getAsLong());
    }

    /** The watch of the lookup that this thread works for. */
    public static Optional<ResponseWatch> current() {
        return CURRENT.isBound() ? Optional.of(CURRENT.get()) : Optional.empty();
    }

    /** Returns a task for another thread that reports to this thread's watch. */
    static Runnable inherit(Runnable task) {
        return current().<Runnable>map(watch -> () -> watch.run(task)).orElse(task);
    }

    /** Runs a task whose requests report to this watch. */
    public void run(Runnable task) {
        ScopedValue.where(CURRENT, this).run(task);
    }

    /** Returns true for an attempt that a pause does not hold back. */
    public boolean claimUnpausedAttempt() {
        return mayIgnorePause.getAndSet(false);
    }

    public void sent() {
        hasSent = true;
        outage = Optional.empty();
    }

    /** Records a response of any status, which arrived this long ago. */
    public void responded(Duration ago) {
        hasHeard = true;
        heardNanos.accumulateAndGet(clock.getAsLong() - ago.toNanos(), (old, next) -> next - old > 0 ? next : old);
    }

    /**
     * Records an attempt that has met an outage at all endpoints. It may be repeated.
     *
     * @param hasResponse if false, no pause holds the repetition back, because one lost connection is not yet an outage
     */
    public void failed(String why, boolean hasResponse) {
        hasFailed = true;
        outage = Optional.of(why);
        if (!hasResponse) {
            mayIgnorePause.set(true);
        }
    }

    /** Describes the outage that the last attempt has met. An attempt that a pause has held back does not count. */
    public Optional<String> outage() {
        return outage;
    }

    public boolean hasSent() {
        return hasSent;
    }

    public boolean hasFailed() {
        return hasFailed;
    }

    /** The time since the last response; empty if there was none. */
    public Optional<Duration> lastResponse() {
        return hasHeard ? Optional.of(silence()) : Optional.empty();
    }

    /** The time since the last response, or else since the lookup began. */
    public Duration silence() {
        return Duration.ofNanos(clock.getAsLong() - heardNanos.get());
    }
}
