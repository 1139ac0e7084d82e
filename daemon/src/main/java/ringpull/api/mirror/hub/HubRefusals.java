package ringpull.api.mirror.hub;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpResponseStatus;
import ringpull.api.mirror.exchange.Refusal;
import ringpull.catalog.hub.HubFailed;
import ringpull.core.blob.Reason;

/** The errors that only model hub clients receive. */
final class HubRefusals {
    private static final String RATE_LIMIT = "RateLimit";

    private HubRefusals() {}

    /** The hub is temporarily unavailable. Its pause is stated in the hub's own header, which more loaders read than Retry-After. */
    static Refusal unavailable(HubFailed why, boolean isFile) {
        Refusal refusal = new Refusal(
                why.isBusy() ? HttpResponseStatus.TOO_MANY_REQUESTS : HttpResponseStatus.SERVICE_UNAVAILABLE,
                "UNAVAILABLE",
                why.reason(),
                String.valueOf(why.getMessage()));
        if (why.retryAfter().isPositive()) {
            long seconds = Math.ceilDiv(why.retryAfter().toMillis(), 1000);
            refusal.headers().set(HttpHeaderNames.RETRY_AFTER, seconds);
            if (why.isBusy()) {
                refusal.headers().set(RATE_LIMIT, (isFile ? "\"resolvers\"" : "\"api\"") + ";r=0;t=" + seconds);
            }
        }
        return refusal;
    }

    /**
     * The hub did not answer a write, or failed permanently. A write may have succeeded, so the client is not told to
     * retry.
     */
    static Refusal permanent(HubFailed why) {
        if (why.reason() == Reason.UNSIGNED) {
            return new Refusal(
                    HttpResponseStatus.FORBIDDEN, "DENIED", Reason.UNSIGNED, String.valueOf(why.getMessage()));
        }
        return new Refusal(
                HttpResponseStatus.BAD_GATEWAY, "UNAVAILABLE", why.reason(), why.getMessage() + ": " + why.remedy());
    }

    /**
     * Adapts the error for a model hub client, which has no fallback and is therefore told to retry. Such a client retries
     * a HEAD after any 5xx, but a GET only after 429. The error is final if the origin refuses or lacks the file, or may not be asked.
     */
    static Refusal adapt(Refusal why, boolean head) {
        int code = why.status().code();
        boolean tooLarge = why.reason() == Reason.TOO_LARGE;
        boolean isFinal = code == 404 && (why.reason() == Reason.NOT_FOUND || why.reason() == Reason.FORBIDDEN);
        boolean retryable = !tooLarge && !isFinal && (code == 404 || code == 424 || code == 429 || code == 503);
        HttpResponseStatus retry = head && !why.headers().contains(RATE_LIMIT)
                ? HttpResponseStatus.SERVICE_UNAVAILABLE
                : HttpResponseStatus.TOO_MANY_REQUESTS;
        HttpResponseStatus status =
                tooLarge ? HttpResponseStatus.REQUEST_ENTITY_TOO_LARGE : retryable ? retry : why.status();
        // A loader takes 404 for a file that the repository lacks, and hf_xet for an unknown version of its API.
        Refusal refusal =
                (isFinal ? Refusal.failed(why.reason(), why.detail()) : why.as(status, why.code())).withCauseInStatus();
        HttpHeaders headers = refusal.headers().set("X-Error-Message", why.headerText());
        if (retryable && !headers.contains(HttpHeaderNames.RETRY_AFTER)) {
            headers.set(HttpHeaderNames.RETRY_AFTER, "1");
        }
        return refusal;
    }

    /** The client would download from the hub's storage, although it may receive only verified bytes. */
    static Refusal unverifiable() {
        return new Refusal(
                HttpResponseStatus.FORBIDDEN,
                "DENIED",
                Reason.FORBIDDEN,
                "this download would use the hub's Xet storage, which [handoff] mode = \"verified\" or a signature"
                        + " policy forbids. For an ordinary model, set HF_HUB_DISABLE_XET=1. For a bucket or a file"
                        + " without SHA-256, unset HF_ENDPOINT");
    }

    /** A Xet client's URL or token is not valid. For a URL, the client requests a new one. */
    static Refusal expired(String detail) {
        return new Refusal(HttpResponseStatus.FORBIDDEN, "DENIED", Reason.MALFORMED_REQUEST, detail);
    }
}
