package ringpull.origin.url;

import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.ThreadLocalRandom;
import ringpull.origin.http.HttpEnvironment;

/** The pauses between the attempts of one request to a store that is overloaded. Used by one thread. */
public final class Backoff {
    /** S3 answers SlowDown until it has scaled up, which takes longer than a registry's clients would wait. */
    private static final Duration TOTAL_MAX = Duration.ofMinutes(2);

    private static final long FIRST_MILLIS = 250;
    private static final long LONGEST_MILLIS = 4_000;

    private final HttpEnvironment httpEnvironment;
    private final Instant end;
    private long nextMillis = FIRST_MILLIS;

    public Backoff(HttpEnvironment httpEnvironment) {
        this.httpEnvironment = httpEnvironment;
        this.end = httpEnvironment.clock().instant().plus(TOTAL_MAX);
    }

    /**
     * Waits before the next attempt. Returns false at once if there is no time for one.
     *
     * @param asked the server's Retry-After; may be zero
     */
    public boolean await(Duration asked) throws InterruptedException {
        Duration own =
                Duration.ofMillis(nextMillis + ThreadLocalRandom.current().nextLong(nextMillis));
        Duration pause = asked.compareTo(own) > 0 ? asked : own;
        if (Duration.between(httpEnvironment.clock().instant(), end).compareTo(pause) < 0) {
            return false;
        }
        nextMillis = Math.min(2 * nextMillis, LONGEST_MILLIS);
        httpEnvironment.pause().sleep(pause);
        return true;
    }
}
