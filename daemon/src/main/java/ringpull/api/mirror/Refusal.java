package ringpull.api.mirror;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import ringpull.catalog.hub.HubFailed;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Reason;
import ringpull.core.text.SafeText;

/**
 * An error response, raised before any header was sent. The statuses make containerd try its next host at once: never 408
 * or 429, which it would retry here, and 401 only to relay a registry's challenge to a client without valid credentials.
 */
final class Refusal extends Exception {

    private static final int DETAIL_CHARS_MAX = 1000;
    private static final String RATE_LIMIT = "RateLimit";
    private static final JsonFactory JSON = new JsonFactory();

    private final HttpResponseStatus status;
    private final String code;
    private final Reason reason;
    private final String detail;
    private final HttpHeaders headers = new DefaultHttpHeaders();

    private Refusal(HttpResponseStatus status, String code, Reason reason, String detail) {
        super(detail);
        this.status = status;
        this.code = code;
        this.reason = reason;
        String safe = SafeText.line(detail);
        this.detail = safe.length() <= DETAIL_CHARS_MAX ? safe : safe.substring(0, DETAIL_CHARS_MAX) + "…";
    }

    /** The content was not found, or not in time. The client falls back to the registry. */
    static Refusal unknown(ContentKind kind, Reason reason, String detail) {
        String code = kind == ContentKind.MANIFEST ? "MANIFEST_UNKNOWN" : "BLOB_UNKNOWN";
        return new Refusal(HttpResponseStatus.NOT_FOUND, code, reason, detail);
    }

    /** Like {@link #unknown}, for a list of tags or referrers. */
    static Refusal unlisted(Reason reason, String detail) {
        return new Refusal(HttpResponseStatus.NOT_FOUND, "NAME_UNKNOWN", reason, detail);
    }

    /** @param header the registry's own */
    static Refusal challenge(String header) {
        Refusal refusal = new Refusal(
                HttpResponseStatus.UNAUTHORIZED,
                "UNAUTHORIZED",
                Reason.CHALLENGE,
                "the registry gives this only to clients that log in");
        refusal.headers.set(HttpHeaderNames.WWW_AUTHENTICATE, header);
        return refusal;
    }

    static Refusal nameInvalid(String detail) {
        return new Refusal(HttpResponseStatus.BAD_REQUEST, "NAME_INVALID", Reason.NAME_INVALID, detail);
    }

    static Refusal digestInvalid(String detail) {
        return new Refusal(HttpResponseStatus.BAD_REQUEST, "DIGEST_INVALID", Reason.DIGEST_INVALID, detail);
    }

    /** A registry API route that is not for pulling, or an unknown path. */
    static Refusal unsupported(String detail) {
        return new Refusal(HttpResponseStatus.NOT_FOUND, "UNSUPPORTED", Reason.UNSUPPORTED, detail);
    }

    /** @param instead what to do */
    static Refusal methodNotAllowed(String method, String instead) {
        Refusal refusal = new Refusal(
                HttpResponseStatus.METHOD_NOT_ALLOWED,
                "UNSUPPORTED",
                Reason.METHOD_NOT_ALLOWED,
                method + " is not allowed, because the mirror is read-only: " + instead);
        refusal.headers.set(HttpHeaderNames.ALLOW, "GET, HEAD");
        return refusal;
    }

    /** Clients of lazy images respond to a 400 by retrying with a single range. */
    static Refusal manyRanges() {
        return new Refusal(
                HttpResponseStatus.BAD_REQUEST,
                "UNSUPPORTED",
                Reason.MANY_RANGES,
                "ask for at most " + RequestedRange.RANGES_MAX + " ranges in ascending order, or for one at a time");
    }

    static Refusal notSatisfiable(long sizeBytes) {
        Refusal refusal = new Refusal(
                HttpResponseStatus.REQUESTED_RANGE_NOT_SATISFIABLE,
                "SIZE_INVALID",
                Reason.NOT_SATISFIABLE,
                "the range starts past the end of the content, which has " + sizeBytes + " bytes");
        refusal.headers.set(HttpHeaderNames.CONTENT_RANGE, "bytes */" + sizeBytes);
        return refusal;
    }

    /** The hub is temporarily unavailable. Its pause is stated in the hub's own header, which more loaders read than Retry-After. */
    static Refusal byHub(HubFailed why, boolean isFile) {
        Refusal refusal = new Refusal(
                why.isBusy() ? HttpResponseStatus.TOO_MANY_REQUESTS : HttpResponseStatus.SERVICE_UNAVAILABLE,
                "UNAVAILABLE",
                why.reason(),
                String.valueOf(why.getMessage()));
        if (why.retryAfter().isPositive()) {
            long seconds = Math.ceilDiv(why.retryAfter().toMillis(), 1000);
            refusal.headers.set(HttpHeaderNames.RETRY_AFTER, seconds);
            if (why.isBusy()) {
                refusal.headers.set(RATE_LIMIT, (isFile ? "\"resolvers\"" : "\"api\"") + ";r=0;t=" + seconds);
            }
        }
        return refusal;
    }

    /**
     * The hub did not answer a write, or failed permanently. A write may have succeeded, so the client is not told to
     * retry.
     */
    static Refusal unwritten(HubFailed why) {
        if (why.reason() == Reason.UNSIGNED) {
            return unsigned(String.valueOf(why.getMessage()));
        }
        return new Refusal(
                HttpResponseStatus.BAD_GATEWAY, "UNAVAILABLE", why.reason(), why.getMessage() + ": " + why.cure());
    }

    /**
     * Adapts the error for a model hub client, which has no fallback and is therefore told to retry. Such a client retries
     * a HEAD after any 5xx, but a GET only after 429.
     */
    Refusal forHubClient(boolean head) {
        boolean permanent = reason == Reason.TOO_LARGE;
        boolean isOurs = !permanent && (status.code() == 404 || status.code() == 429 || status.code() == 503);
        HttpResponseStatus retry = head && !headers.contains(RATE_LIMIT)
                ? HttpResponseStatus.SERVICE_UNAVAILABLE
                : HttpResponseStatus.TOO_MANY_REQUESTS;
        HttpResponseStatus told = permanent ? HttpResponseStatus.REQUEST_ENTITY_TOO_LARGE : isOurs ? retry : status;
        Refusal refusal = new Refusal(told, code, reason, detail);
        refusal.headers.set(headers);
        refusal.headers.set("X-Error-Message", "Ringpull: " + detail.replaceAll("[^ -~]", "?"));
        if (isOurs && !headers.contains(HttpHeaderNames.RETRY_AFTER)) {
            refusal.headers.set(HttpHeaderNames.RETRY_AFTER, "1");
        }
        return refusal;
    }

    /**
     * A size limit was exceeded. The error is permanent, so no client is told to retry.
     *
     * @param detail names the limit and its value
     */
    static Refusal tooLarge(String detail) {
        return new Refusal(HttpResponseStatus.REQUEST_ENTITY_TOO_LARGE, "SIZE_INVALID", Reason.TOO_LARGE, detail);
    }

    /** The node has no capacity for the request now. containerd goes to the registry, and a model hub's client retries. */
    static Refusal busy(String detail) {
        return new Refusal(HttpResponseStatus.NOT_FOUND, "UNAVAILABLE", Reason.BUSY, detail);
    }

    /** A Xet client's URL or token is not valid. For a URL, the client requests a new one. */
    static Refusal expired(String detail) {
        return new Refusal(HttpResponseStatus.FORBIDDEN, "DENIED", Reason.MALFORMED_REQUEST, detail);
    }

    /** A Xet client must not finish its download. It fails without a retry. */
    static Refusal startOver(Reason reason, String detail) {
        return new Refusal(HttpResponseStatus.GONE, "UNAVAILABLE", reason, detail);
    }

    /** A signature policy refuses the content. */
    static Refusal unsigned(String detail) {
        return new Refusal(HttpResponseStatus.FORBIDDEN, "DENIED", Reason.UNSIGNED, detail);
    }

    /** The client's address is not allowed. */
    static Refusal stranger(String detail) {
        return new Refusal(HttpResponseStatus.FORBIDDEN, "DENIED", Reason.STRANGER, detail);
    }

    /** The request is not valid HTTP, or is too large. */
    static Refusal malformed(HttpResponseStatus status, String detail) {
        return new Refusal(status, "UNSUPPORTED", Reason.MALFORMED_REQUEST, detail);
    }

    HttpResponseStatus status() {
        return status;
    }

    Reason reason() {
        return reason;
    }

    String detail() {
        return detail;
    }

    /** Headers that belong to this status; a copy. */
    HttpHeaders headers() {
        return headers.copy();
    }

    /** The error body of the OCI distribution specification. */
    byte[] json() {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try (JsonGenerator json = JSON.createGenerator(out)) {
            json.writeStartObject();
            json.writeArrayFieldStart("errors");
            json.writeStartObject();
            json.writeStringField("code", code);
            json.writeStringField("message", detail);
            json.writeObjectFieldStart("detail");
            json.writeStringField("reason", reason.toString());
            json.writeEndObject();
            json.writeEndObject();
            json.writeEndArray();
            json.writeEndObject();
        } catch (IOException e) {
            throw new UncheckedIOException("writing to memory failed", e);
        }
        return out.toByteArray();
    }

    /** A refusal is an expected outcome, so it needs no stack trace. */
    @Override
    public synchronized Throwable fillInStackTrace() {
        return this;
    }
}
