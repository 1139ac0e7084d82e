package ringpull.origin.hub;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import ringpull.origin.OriginException;

/** The delay that a rate-limiting hub has requested. The hub limits file and API requests separately. Thread-safe. */
final class HubPause {
    /** Hugging Face counts requests for five minutes at a time. */
    private static final Duration PAUSE_MAX = Duration.ofMinutes(5);

    private final InstantSource clock;
    private Instant filesUntil = Instant.EPOCH;
    private Instant apiUntil = Instant.EPOCH;

    HubPause(InstantSource clock) {
        this.clock = clock;
    }

    /** Begins a pause for paths like this one, or makes it longer; returns what is left of it. */
    synchronized Duration begin(HubPath path, Duration wanted) {
        Duration length = wanted.compareTo(PAUSE_MAX) < 0 ? wanted : PAUSE_MAX;
        if (length.compareTo(left(path)) > 0) {
            Instant until = clock.instant().plus(length);
            if (path.isFile()) {
                filesUntil = until;
            } else {
                apiUntil = until;
            }
        }
        return left(path);
    }

    synchronized void check(HubPath path) throws OriginException.Busy {
        Duration left = left(path);
        if (left.isPositive()) {
            throw new OriginException.Busy("the hub is rate limiting requests; try again later", left);
        }
    }

    private Duration left(HubPath path) {
        Duration left = Duration.between(clock.instant(), path.isFile() ? filesUntil : apiUntil);
        boolean clockWentBack = left.compareTo(PAUSE_MAX) > 0;
        return left.isNegative() || clockWentBack ? Duration.ZERO : left;
    }
}
