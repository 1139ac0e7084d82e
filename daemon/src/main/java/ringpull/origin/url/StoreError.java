package ringpull.origin.url;

import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import ringpull.core.text.SafeText;

/**
 * The reason that S3, Google or Azure gives for an error.
 *
 * @param code the store's name for the error; may be empty
 * @param message one bounded line; empty if the store's message only repeats the code
 */
public record StoreError(int status, String code, String message) {
    static final String CHECK_CREDENTIALS = "check the credentials, and that they have not expired";

    private static final int PARSED_CHARS_MAX = 64 << 10;
    private static final int QUOTED_CHARS_MAX = 400;

    /** A shorter value is hidden only together with its name, because it may be an ordinary word. */
    private static final int SECRET_CHARS_MIN = 16;

    private static final String HIDDEN = "***";
    private static final Set<String> SECRET_HEADERS = Set.of("authorization", "x-amz-security-token");

    /** A JWT, a token of Google's, or the beginning of one. */
    private static final Pattern TOKEN = Pattern.compile("(?:eyJ|ya29\\.)[\\w.=-]+");

    /** Azure ends each message with these lines. */
    private static final Pattern REQUEST_ID = Pattern.compile("(?s)\\nRequestId:.*");

    /** S3 sends these with the status 400. */
    private static final Set<String> EXPIRED = Set.of("ExpiredToken", "InvalidToken", "TokenRefreshRequired");

    private static final Set<String> UNACCEPTED =
            Set.of("SignatureDoesNotMatch", "InvalidAccessKeyId", "AuthenticationFailed");

    public StoreError {
        code = code.matches("[\\w.]{1,64}") ? code : "";
        message = quote(message).replaceFirst("\\.$", "");
        message = message.replace(" ", "").equalsIgnoreCase(code) ? "" : message;
    }

    /**
     * Reads only {@code Code}, {@code Message} and Google's {@code Details}, because other elements quote the signed text.
     *
     * @param codeHeader Azure's {@code x-ms-error-code}, for a response without a body; may be empty
     * @param body has passed {@link #withoutSecrets}
     */
    public static StoreError parse(int status, String codeHeader, String body) {
        String code = element(body, "Code");
        return new StoreError(
                status,
                code.isEmpty() ? codeHeader : code,
                REQUEST_ID.matcher(element(body, "Message")).replaceFirst("") + " " + element(body, "Details"));
    }

    private static String element(String xml, String name) {
        Matcher text = Pattern.compile("<" + name + ">([^<]*+)</").matcher(xml);
        return text.find()
                ? text.group(1)
                        .replace("&lt;", "<")
                        .replace("&gt;", ">")
                        .replaceAll("&(?:quot|#34);", "\"")
                        .replaceAll("&(?:apos|#39);", "'")
                        .replace("&amp;", "&")
                : "";
    }

    /** Hides the query and the credentials of a request in the body of its error response, and bounds that body. */
    public static String withoutSecrets(String body, String query, Map<String, String> headers) {
        Stream<String> inHeaders = headers.entrySet().stream()
                .filter(header -> SECRET_HEADERS.stream().anyMatch(header.getKey()::equalsIgnoreCase))
                .flatMap(header -> Stream.of(header.getValue().split("[ ,]", -1)));
        List<String> secrets = Stream.concat(Stream.of(query.split("[?&]", -1)), inHeaders)
                .flatMap(part -> Stream.of(part, part.substring(part.indexOf('=') + 1)))
                .flatMap(part -> Stream.of(part, decoded(part)))
                .filter(part -> part.length() >= SECRET_CHARS_MIN || part.matches(".+=.+"))
                .sorted(Comparator.comparingInt(String::length).reversed())
                .toList();
        String text = body.length() > PARSED_CHARS_MAX ? "" : body;
        for (String secret : secrets) {
            text = text.replace(secret, HIDDEN);
        }
        return text;
    }

    private static String decoded(String part) {
        try {
            return URLDecoder.decode(part.replace("+", "%2B"), StandardCharsets.UTF_8);
        } catch (IllegalArgumentException e) {
            return part;
        }
    }

    /** Turns the message of a server or a library into one bounded line without access tokens. */
    public static String quote(String message) {
        return SafeText.shorten(
                TOKEN.matcher(message)
                        .replaceAll(HIDDEN)
                        .replaceAll("\\s+", " ")
                        .strip(),
                QUOTED_CHARS_MAX,
                "…");
    }

    boolean hasExpired() {
        return EXPIRED.contains(code);
    }

    /** The code and the message; may be empty. */
    String reason() {
        return code.isEmpty() || message.isEmpty() ? code + message : code + ": " + message;
    }

    /**
     * The fix that follows from this error. It is empty if only the store's message can tell.
     *
     * @param forRights the fix for credentials that lack a permission
     */
    public String remedy(String forRights) {
        if (status == 401 || hasExpired() || UNACCEPTED.contains(code)) {
            return CHECK_CREDENTIALS;
        }
        return switch (code) {
            case "RequestTimeTooSkewed" -> "set this node's clock";
            case "InvalidObjectState", "BlobArchived" -> "restore the object from its archive first";
            case "AuthorizationFailure" -> "check that the storage account's firewall admits this node";
            case "AuthorizationPermissionMismatch" -> forRights;
            case "AccessDenied", "" -> status == 403 && message.isEmpty() ? forRights : "";
            default -> "";
        };
    }

    /** The status, the code and the message. */
    public String describe() {
        return (status + " " + reason()).strip();
    }

    /** The end of a message: the store's answer in parentheses, and a remedy, which may be empty. */
    public String with(String remedy) {
        return " (" + describe() + ")" + (remedy.isEmpty() ? "" : ": " + remedy);
    }
}
