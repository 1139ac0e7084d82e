package ringpull.origin.http;

import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.util.Optional;
import java.util.regex.Pattern;

/** Reads a Retry-After header: seconds, or a date. */
public final class RetryAfter {
    /** An upper bound that prevents overflow. */
    private static final Duration MAX = Duration.ofDays(1);

    private static final Pattern SECONDS = Pattern.compile("[0-9]{1,9}");

    private static final Pattern USED_UP = Pattern.compile("; *r=0 *; *t=([0-9]{1,9})");

    private RetryAfter() {}

    /** The seconds until an exhausted quota resets, from the RateLimit header that Hugging Face sends instead. */
    static Optional<String> inRateLimit(String text) {
        return USED_UP.matcher(text).results().findFirst().map(quota -> quota.group(1));
    }

    /** Zero if the text is invalid or names a time in the past. */
    public static Duration parse(String text, Instant now) {
        Duration asked;
        try {
            asked = SECONDS.matcher(text).matches()
                    ? Duration.ofSeconds(Long.parseLong(text))
                    : Duration.between(
                            now,
                            ZonedDateTime.parse(text, DateTimeFormatter.RFC_1123_DATE_TIME)
                                    .toInstant());
        } catch (DateTimeException e) {
            return Duration.ZERO;
        }
        if (asked.isNegative()) {
            return Duration.ZERO;
        }
        return asked.compareTo(MAX) < 0 ? asked : MAX;
    }
}
