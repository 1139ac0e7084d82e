package ringpull.api.mirror.exchange;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Reason;
import ringpull.core.text.SafeText;

/**
 * An error response, raised before any header was sent. The statuses make a client try its next host at once. So there is no 408 or 429,
 * which containerd would retry here, and no 5xx, which stargz, SOCI and BuildKit would. 401 only relays a registry's challenge.
 */
public final class Refusal extends Exception {

    private static final int DETAIL_CHARS_MAX = 1000;

    private static final JsonFactory JSON = new JsonFactory();

    private final HttpResponseStatus status;
    private final String code;
    private final Reason reason;
    private final String detail;
    private final HttpHeaders headers = new DefaultHttpHeaders();

    /** @param code an error code of the OCI distribution specification */
    public Refusal(HttpResponseStatus status, String code, Reason reason, String detail) {
        super(detail, null, true, false); // an expected outcome needs no stack trace
        this.status = status;
        this.code = code;
        this.reason = reason;
        String safe = SafeText.line(detail);
        this.detail = safe.length() <= DETAIL_CHARS_MAX ? safe : safe.substring(0, DETAIL_CHARS_MAX) + "…";
    }

    /** The content cannot be sent, and the client falls back to the registry. */
    public static Refusal of(ContentKind kind, Reason reason, String detail) {
        return of(kind == ContentKind.MANIFEST ? "MANIFEST_UNKNOWN" : "BLOB_UNKNOWN", reason, detail);
    }

    /** The same for a list of tags or referrers, or for everything in a repository. */
    public static Refusal ofRepository(Reason reason, String detail) {
        return of("NAME_UNKNOWN", reason, detail);
    }

    /**
     * If the registry fails too, containerd reports this response. So a failure must not be a 404, which is for content that the origin
     * lacks, or that this node only declines to serve.
     */
    private static Refusal of(String unknownCode, Reason reason, String detail) {
        return switch (reason) {
            case NOT_FOUND,
                    NOT_HELD,
                    NOT_MANIFEST,
                    NO_REGISTRY,
                    TAG_INVALID,
                    OTHER_ALGORITHM,
                    FORBIDDEN,
                    OVERLOADED,
                    STORE_FULL,
                    TOO_LARGE,
                    STOPPED -> new Refusal(HttpResponseStatus.NOT_FOUND, unknownCode, reason, detail);
            case DENIED -> new Refusal(HttpResponseStatus.FORBIDDEN, "DENIED", reason, detail);
            default -> failed(reason, detail);
        };
    }

    /** The origin or this node has failed, which says nothing about the content. */
    public static Refusal failed(Reason reason, String detail) {
        return new Refusal(HttpResponseStatus.FAILED_DEPENDENCY, "UNAVAILABLE", reason, detail);
    }

    /** @param header the registry's WWW-Authenticate header */
    public static Refusal challenge(String header) {
        Refusal refusal = new Refusal(
                HttpResponseStatus.UNAUTHORIZED,
                "UNAUTHORIZED",
                Reason.CHALLENGE,
                "the registry gives this only to clients that log in");
        refusal.headers.set(HttpHeaderNames.WWW_AUTHENTICATE, header);
        return refusal;
    }

    public static Refusal nameInvalid(String detail) {
        return new Refusal(HttpResponseStatus.BAD_REQUEST, "NAME_INVALID", Reason.NAME_INVALID, detail);
    }

    public static Refusal digestInvalid(String detail) {
        return new Refusal(HttpResponseStatus.BAD_REQUEST, "DIGEST_INVALID", Reason.DIGEST_INVALID, detail);
    }

    /** A registry API route that is not for pulling, or an unknown path. */
    public static Refusal unsupported(String detail) {
        return new Refusal(HttpResponseStatus.NOT_FOUND, "UNSUPPORTED", Reason.UNSUPPORTED, detail);
    }

    /** @param instead what the user should do */
    public static Refusal methodNotAllowed(String method, String instead) {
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

    public static Refusal notSatisfiable(long sizeBytes) {
        Refusal refusal = new Refusal(
                HttpResponseStatus.REQUESTED_RANGE_NOT_SATISFIABLE,
                "SIZE_INVALID",
                Reason.NOT_SATISFIABLE,
                "the range starts past the end of the content, which has " + sizeBytes + " bytes");
        refusal.headers.set(HttpHeaderNames.CONTENT_RANGE, "bytes */" + sizeBytes);
        return refusal;
    }

    /**
     * A size limit was exceeded. The error is permanent, so no client is told to retry.
     *
     * @param detail names the limit and its value
     */
    public static Refusal tooLarge(String detail) {
        return new Refusal(HttpResponseStatus.REQUEST_ENTITY_TOO_LARGE, "SIZE_INVALID", Reason.TOO_LARGE, detail);
    }

    /** The node has no capacity for the request now. containerd goes to the registry, and a model hub's client retries. */
    public static Refusal busy(String detail) {
        return new Refusal(HttpResponseStatus.NOT_FOUND, "UNAVAILABLE", Reason.BUSY, detail);
    }

    /** A model loader can neither resume nor start over. No loader retries after this status. */
    public static Refusal unsafeResume(Reason reason, String detail) {
        return new Refusal(HttpResponseStatus.CONFLICT, "UNAVAILABLE", reason, detail);
    }

    /** The client's address is not allowed. */
    public static Refusal stranger(String detail) {
        return new Refusal(HttpResponseStatus.FORBIDDEN, "DENIED", Reason.STRANGER, detail);
    }

    /** The request is not valid HTTP, or is too large. */
    public static Refusal malformed(HttpResponseStatus status, String detail) {
        return new Refusal(status, "UNSUPPORTED", Reason.MALFORMED_REQUEST, detail);
    }

    /** Returns the same cause, with another status and code. */
    public Refusal as(HttpResponseStatus otherStatus, String otherCode) {
        Refusal other = new Refusal(otherStatus, otherCode, reason, detail);
        other.headers.set(headers);
        return other;
    }

    /** Adds the cause of a failure or denial to the status line, for a client that shows nothing else of the response. */
    public Refusal withCauseInStatus() {
        boolean isError =
                status.equals(HttpResponseStatus.FAILED_DEPENDENCY) || status.equals(HttpResponseStatus.FORBIDDEN);
        String phrase = status.reasonPhrase() + " (" + headerText() + ")";
        return isError ? as(new HttpResponseStatus(status.code(), phrase), code) : this;
    }

    /** The cause and its author, in ASCII. */
    public String headerText() {
        return "Ringpull: " + detail.replaceAll("[^ -~]", "?");
    }

    public HttpResponseStatus status() {
        return status;
    }

    public Reason reason() {
        return reason;
    }

    public String detail() {
        return detail;
    }

    public String code() {
        return code;
    }

    /** The headers that belong to this status. The code that creates the refusal may add to them. */
    public HttpHeaders headers() {
        return headers;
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
}
