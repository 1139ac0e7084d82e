package ringpull.origin.url;

import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.format.DateTimeFormatter;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import ringpull.origin.http.HttpUrl;

/** Reads the end of a signed URL's validity from its query. */
final class UrlExpiry {
    private static final DateTimeFormatter COMPACT = DateTimeFormatter.ofPattern("yyyyMMdd'T'HHmmssX", Locale.ROOT);

    private UrlExpiry() {}

    /** Returns {@link Instant#MAX} for a URL without a query, and {@link Instant#MIN} if the URL may expire at any time. */
    static Instant of(HttpUrl url) {
        if (url.query().isEmpty()) {
            return Instant.MAX;
        }
        Map<String, String> query = new HashMap<>();
        for (String pair : url.query().substring(1).split("&", -1)) {
            String[] parts = pair.split("=", 2);
            query.put(parts[0].toLowerCase(Locale.ROOT).replace("x-goog-", "x-amz-"), parts[parts.length - 1]);
        }
        try {
            return stated(query);
        } catch (DateTimeException | IllegalArgumentException | ArithmeticException e) {
            return Instant.MIN;
        }
    }

    private static Instant stated(Map<String, String> query) {
        // The temporary credentials that signed it may end before the signature does.
        if (query.containsKey("x-amz-security-token") || query.containsKey("skoid")) {
            return Instant.MIN;
        }
        if (query.containsKey("x-amz-date")) {
            return Instant.from(COMPACT.parse(query.get("x-amz-date")))
                    .plusSeconds(Long.parseLong(query.getOrDefault("x-amz-expires", "")));
        }
        return query.containsKey("se")
                ? Instant.parse(URLDecoder.decode(query.get("se"), StandardCharsets.UTF_8))
                : Instant.ofEpochSecond(Long.parseLong(query.getOrDefault("expires", "")));
    }
}
