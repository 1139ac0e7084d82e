package ringpull.origin.oci;

import java.nio.charset.StandardCharsets;
import java.util.regex.Pattern;
import ringpull.origin.OriginException;
import ringpull.origin.http.EndpointAnswer;
import ringpull.origin.http.HttpAnswer;

/** Distinguishes a registry's own errors from those of its storage, a firewall or an ingress, which withdraw nothing. */
final class RegistryErrors {
    private static final int BODY_BYTES_MAX = 64 << 10;
    private static final Pattern HTML_TYPE = Pattern.compile("(?i)text/html|application/xhtml\\+xml");
    private static final Pattern HTML_START = Pattern.compile("(?i)\\s*<(?:!doctype html|html|head|body|title|h1)\\b");

    private RegistryErrors() {}

    /** A client without access may be sent a login page with the status 200. */
    static boolean isPage(String mediaType) {
        return HTML_TYPE.matcher(mediaType).matches();
    }

    /** The failure for an error response. Consumes the response. */
    static OriginException failure(EndpointAnswer reached) throws InterruptedException {
        boolean isOwn = !isForeign(reached.answer()) && reached.home();
        OriginException failure = reached.failure();
        int status = reached.answer().status();
        if (status == 412 || status == 451) { // a policy blocks this content, for example after a scan
            failure = new OriginException.Denied(String.valueOf(failure.getMessage()), OriginException.Extent.REFERENCE)
                    .explained(reached.answer().explanation());
        }
        return isOwn ? failure : failure.inconclusive();
    }

    /**
     * Whether an error response is a web page. One with a login challenge is not foreign: many registries leave authentication to
     * a web server in front of them. Consumes the response.
     */
    static boolean isForeign(HttpAnswer answer) throws InterruptedException {
        boolean isHtml = startsAsHtml(answer)
                || answer.mediaType().filter(HTML_TYPE.asMatchPredicate()).isPresent();
        return isHtml
                && !(answer.status() == 401 && answer.header("WWW-Authenticate").isPresent());
    }

    /** A body of unknown length is not read, because it may never end. */
    private static boolean startsAsHtml(HttpAnswer answer) throws InterruptedException {
        try (answer) {
            return answer.length().orElse(Long.MAX_VALUE) <= BODY_BYTES_MAX
                    && HTML_START
                            .matcher(new String(answer.body(BODY_BYTES_MAX), StandardCharsets.ISO_8859_1))
                            .lookingAt();
        } catch (OriginException e) {
            return false;
        }
    }
}
