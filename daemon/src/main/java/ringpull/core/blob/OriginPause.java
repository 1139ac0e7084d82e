package ringpull.core.blob;

import com.google.common.collect.Comparators;
import java.time.Duration;

/**
 * A time during which one kind of request is not sent to an origin, because it has answered 429 or a server error.
 *
 * @param key identifies the kind of request and its credentials; equal on all members
 * @param status the origin's HTTP status
 * @param message names the origin and its response, and never contains a credential
 * @param remaining zero if the next request may probe the origin
 */
public record OriginPause(String key, int status, String message, Duration remaining) {
    public static final int TEXT_CHARS_MAX = 1_500;

    private static final Duration REMAINING_MAX = Duration.ofDays(1);

    public OriginPause {
        remaining = remaining.isNegative() ? Duration.ZERO : Comparators.min(remaining, REMAINING_MAX);
    }

    /** Returns the same pause with this time left. */
    public OriginPause lasting(long nanos) {
        return new OriginPause(key, status, message, Duration.ofNanos(nanos));
    }
}
