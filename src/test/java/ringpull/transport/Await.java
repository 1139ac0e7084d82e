package ringpull.transport;

import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.function.Supplier;

/** Waiting for a condition, with a ceiling that no working machine reaches. */
public final class Await {
    private static final Duration CEILING = Duration.ofSeconds(60);
    private static final int POLL_MILLIS_MIN = 5;

    /** A long wait polls less often, because a look at a daemon's metrics costs milliseconds of CPU time. */
    private static final int POLL_MILLIS_MAX = 100;

    private Await() {}

    /** @param <E> what may go wrong when it is looked at */
    @FunctionalInterface
    public interface Condition<E extends Exception> {
        boolean holds() throws E, InterruptedException;
    }

    public static <E extends Exception> void until(String what, Condition<E> condition) throws E, InterruptedException {
        until(() -> what, CEILING, condition);
    }

    /** As above, where a working machine may take longer. */
    public static <E extends Exception> void until(String what, Duration ceiling, Condition<E> condition)
            throws E, InterruptedException {
        until(() -> what, ceiling, condition);
    }

    /** As above, but what did not happen is put into words when that is known. */
    public static <E extends Exception> void until(Supplier<String> what, Condition<E> condition)
            throws E, InterruptedException {
        until(what, CEILING, condition);
    }

    /** Both. */
    public static <E extends Exception> void until(Supplier<String> what, Duration ceiling, Condition<E> condition)
            throws E, InterruptedException {
        long start = System.nanoTime();
        while (!condition.holds()) {
            Duration waited = Duration.ofNanos(System.nanoTime() - start);
            if (waited.compareTo(ceiling) > 0) {
                throw new AssertionError("did not happen within " + ceiling + ": " + what.get());
            }
            Thread.sleep(Math.clamp(waited.toMillis() / 8, POLL_MILLIS_MIN, POLL_MILLIS_MAX));
        }
    }

    /** Reads a daemon's metrics. */
    @FunctionalInterface
    public interface Metrics {
        double metric(String name, Map<String, String> labels) throws IOException, InterruptedException;
    }

    /**
     * Waits until a daemon has no response or download running. A client gets its last byte before the blob is stored, counted,
     * traced and logged, so a test calls this before it checks any of those.
     */
    public static void idle(String name, Metrics daemon) throws IOException, InterruptedException {
        until(name + " to be idle", () -> daemon.metric("ringpull_tasks_running", Map.of()) == 0);
    }
}
