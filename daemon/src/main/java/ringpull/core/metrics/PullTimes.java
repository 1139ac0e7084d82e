package ringpull.core.metrics;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.function.DoubleConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Measures how long clients take to pull an image. Consecutive requests for one repository count as one pull, because only
 * the client knows which layers it needs. A pull that transferred no bytes is not recorded.
 */
public final class PullTimes {
    /** Idle time that ends a pull. Clients pause for less than this between layers. */
    static final Duration QUIET = Duration.ofSeconds(10);

    /** Limit on concurrent pulls. Further pulls are not measured. */
    private static final int PULLS_MAX = 1_000;

    private final Map<String, Pull> pulls = new HashMap<>();
    private final DoubleConsumer seconds;
    private final Executor afterQuiet;
    private final LongSupplier nanoTime;

    private static final class Pull {
        private final long begunNanos;
        private long endNanos;
        private long bytes;
        private int open;

        private Pull(long begunNanos) {
            this.begunNanos = begunNanos;
        }
    }

    /**
     * @param seconds receives the duration of each pull
     * @param afterQuiet runs tasks after {@link #QUIET}
     */
    PullTimes(DoubleConsumer seconds, Executor afterQuiet, LongSupplier nanoTime) {
        this.seconds = seconds;
        this.afterQuiet = afterQuiet;
        this.nanoTime = nanoTime;
    }

    /** A request in progress. Close it when the response has ended. */
    public final class Request implements AutoCloseable {
        private final String repository;
        private final @Nullable Pull pull;
        private final LongSupplier sentBytes;

        private Request(String repository, @Nullable Pull pull, LongSupplier sentBytes) {
            this.repository = repository;
            this.pull = pull;
            this.sentBytes = sentBytes;
        }

        @Override
        public void close() {
            if (pull != null) {
                end(repository, pull, sentBytes.getAsLong());
            }
        }
    }

    /**
     * Records the start of a request.
     *
     * @param repository empty if the request is not for an image
     * @param sentBytes returns the bytes sent, and is called when the request is closed
     */
    public synchronized Request begin(Optional<String> repository, LongSupplier sentBytes) {
        String name = repository.orElse("");
        Pull pull = pulls.get(name);
        if (pull == null && repository.isPresent() && pulls.size() < PULLS_MAX) {
            pull = new Pull(nanoTime.getAsLong());
            pulls.put(name, pull);
        }
        if (pull != null) {
            pull.open++;
        }
        return new Request(name, pull, sentBytes);
    }

    private synchronized void end(String repository, Pull pull, long sentBytes) {
        long now = nanoTime.getAsLong();
        pull.open--;
        pull.bytes += sentBytes;
        pull.endNanos = now;
        if (pull.open == 0) {
            afterQuiet.execute(() -> endIfQuietSince(repository, pull, now));
        }
    }

    private synchronized void endIfQuietSince(String repository, Pull pull, long nanos) {
        if (pull.open == 0 && pull.endNanos == nanos && pulls.remove(repository, pull) && pull.bytes > 0) {
            seconds.accept((pull.endNanos - pull.begunNanos) / 1e9);
        }
    }
}
