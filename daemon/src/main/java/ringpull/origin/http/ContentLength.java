package ringpull.origin.http;

import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;
import org.apache.hc.core5.http.ContentLengthStrategy;
import org.apache.hc.core5.http.Header;
import org.apache.hc.core5.http.HttpMessage;
import org.apache.hc.core5.http.ProtocolException;

/** Parses Content-Length. Proxies may repeat the header, which is accepted if all values are equal. */
final class ContentLength {
    private static final Pattern NUMBER = Pattern.compile("[0-9]{1,18}");

    private ContentLength() {}

    /** How the end of the body is detected on the connection. */
    static long framing(HttpMessage message) throws ProtocolException {
        return isChunked(message)
                ? ContentLengthStrategy.CHUNKED
                : stated(message).orElse(ContentLengthStrategy.UNDEFINED);
    }

    private static boolean isChunked(HttpMessage message) {
        return Arrays.stream(message.getHeaders("Transfer-Encoding"))
                .anyMatch(header -> header.getValue().toLowerCase(Locale.ROOT).contains("chunked"));
    }

    /** Empty if the length is not given. */
    static Optional<Long> stated(HttpMessage message) throws ProtocolException {
        if (isChunked(message)) {
            return Optional.empty();
        }
        List<String> all = Arrays.stream(message.getHeaders("Content-Length"))
                .map(Header::getValue)
                .flatMap(value -> Arrays.stream(value.split(",", -1)))
                .map(String::strip)
                .distinct()
                .toList();
        if (all.isEmpty()) {
            return Optional.empty();
        }
        if (all.size() > 1 || !NUMBER.matcher(all.getFirst()).matches()) {
            throw new ProtocolException("Content-Length");
        }
        return Optional.of(Long.valueOf(all.getFirst()));
    }
}
