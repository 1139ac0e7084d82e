package ringpull.core.limits;

import com.google.common.base.Throwables;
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
    private volatile boolean hasToken;
    private final NameRequest request;
    private final boolean mayChange;

    /**
     * @param mayChange whether a pull begins with this name, and the name can move, as a tag or a branch does
     * @param ignoresPause whether the first attempt is sent even if such requests are paused
     */
    public ResponseWatch(RunningTime clock, NameRequest request, boolean mayChange, boolean ignoresPause) {
        this.clock = clock;
        this.request = request;
        this.mayChange = mayChange;
        this.mayIgnorePause = new AtomicBoolean(ignoresPause);
        this.heardNanos = new AtomicLong(clock.getAsLong());
    }

    /** The request that this thread works for. */
    public static NameRequest currentRequest() {
        return current().map(watch -> watch.request).orElse(NameRequest.HEAD);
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

    /** Like {@link #run}, with a result. Both kinds of exception pass through. */
    public <T, E extends Exception> T call(Retry.Call<T, E> call) throws E, InterruptedException {
        try {
            return ScopedValue.where(CURRENT, this).call(call::run);
        } catch (Exception e) {
            Throwables.throwIfUnchecked(e);
            Throwables.throwIfInstanceOf(e, InterruptedException.class);
            @SuppressWarnings("unchecked") // the call throws nothing else
            E expected = (E) e;
            throw expected;
        }
    }

    public NameRequest request() {
        return request;
    }

    /** If so, the lookup waits in full for an origin that has been silent before, because a record could be out of date. */
    public boolean mayChange() {
        return mayChange;
    }

    /** Returns true for an attempt that a pause does not hold back. */
    public boolean claimUnpausedAttempt() {
        return mayIgnorePause.getAndSet(false);
    }

    public void sent() {
        hasSent = true;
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
    public void failed(boolean hasResponse) {
        hasFailed = true;
        if (!hasResponse) {
            mayIgnorePause.set(true);
        }
    }

    /** Records that a registry's token server has answered. */
    public void tokenReceived() {
        hasToken = true;
    }

    public boolean hasToken() {
        return hasToken;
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
