package ringpull.origin.http;

import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.function.Supplier;

/**
 * What a request sends behind its headers.
 *
 * @param lengthBytes -1 if it is not known
 * @param content is asked each time that the request is sent
 */
public record HttpBody(String mediaType, long lengthBytes, Supplier<InputStream> content) {
    public static final String FORM = "application/x-www-form-urlencoded";

    /** As browsers send forms. */
    public static HttpBody form(String text) {
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        return new HttpBody(FORM, bytes.length, () -> new ByteArrayInputStream(bytes));
    }
}
