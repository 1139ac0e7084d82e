package ringpull.origin.http;

import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.function.Supplier;

/**
 * A request body.
 *
 * @param lengthBytes -1 if unknown
 * @param content called each time the request is sent
 */
public record HttpBody(String mediaType, long lengthBytes, Supplier<InputStream> content) {
    public static final String FORM = "application/x-www-form-urlencoded";

    /** A URL-encoded form. */
    public static HttpBody form(String text) {
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        return new HttpBody(FORM, bytes.length, () -> new ByteArrayInputStream(bytes));
    }
}
