package ringpull.cluster.gateway;

import java.time.Duration;
import ringpull.cluster.ring.Member;
import ringpull.core.limits.NameRequest;
import ringpull.core.limits.ResponseWatch;
import ringpull.core.limits.RunningTime;
import ringpull.core.text.SafeText;
import ringpull.origin.OriginException;
import ringpull.origin.OriginException.Extent;
import ringpull.v1.GatewayReply;
import ringpull.v1.GatewayReply.Failure;
import ringpull.v1.GatewayRequest;

/** Converts an origin's failures to messages and back. */
final class GatewayCodec {
    private static final int TEXT_CHARS_MAX = 1_000;

    private GatewayCodec() {}

    static GatewayReply encode(OriginException e) {
        Failure.Kind kind = switch (e) {
            case OriginException.Unreachable _ -> Failure.Kind.UNREACHABLE;
            case OriginException.NotFound _ -> Failure.Kind.NOT_FOUND;
            case OriginException.Denied _ -> Failure.Kind.DENIED;
            case OriginException.Busy _ -> Failure.Kind.BUSY;
            case OriginException.Forbidden _ -> Failure.Kind.FORBIDDEN;
            case OriginException.Malformed _ -> Failure.Kind.MALFORMED;
        };
        return GatewayReply.newBuilder()
                .setFailure(Failure.newBuilder()
                        .setKind(kind)
                        .setMessage(text(String.valueOf(e.getMessage())))
                        .setConclusive(e.extent() != Extent.NONE)
                        .setWholeRepository(e.extent() == Extent.REPOSITORY)
                        .setStatus(e.status())
                        .setOutage(e.isOutage())
                        .setRetryAfterMillis(Math.clamp(e.retryAfter().toMillis(), 0, Integer.MAX_VALUE)))
                .build();
    }

    static OriginException decode(Failure failure, Member gateway) {
        String message = "through " + gateway.name() + ": " + text(failure.getMessage());
        Duration retryAfter = Duration.ofMillis(Integer.toUnsignedLong(failure.getRetryAfterMillis()));
        OriginException e = switch (failure.getKind()) {
            case UNREACHABLE, UNRECOGNIZED ->
                failure.getStatus() == 0
                        ? new OriginException.Unreachable(message, retryAfter).unanswered()
                        : OriginException.ofStatus(failure.getStatus(), message, retryAfter);
            case NOT_FOUND -> new OriginException.NotFound(message);
            case DENIED ->
                new OriginException.Denied(
                        message, failure.getWholeRepository() ? Extent.REPOSITORY : Extent.REFERENCE);
            case BUSY ->
                failure.getStatus() == 429
                        ? OriginException.ofStatus(429, message, retryAfter)
                        : new OriginException.Busy(message, retryAfter);
            case FORBIDDEN -> new OriginException.Forbidden(message);
            case MALFORMED -> new OriginException.Malformed(message);
        };
        return (failure.getConclusive() ? e : e.inconclusive()).asOutage(failure.getOutage());
    }

    static GatewayRequest.Lookup encode(ResponseWatch lookup) {
        return GatewayRequest.Lookup.newBuilder()
                .setRequest(
                        switch (lookup.request()) {
                            case HEAD, QUICK_HEAD -> GatewayRequest.Lookup.Request.HEAD;
                            case GET -> GatewayRequest.Lookup.Request.GET;
                            case GET_AFTER_HEAD -> GatewayRequest.Lookup.Request.GET_AFTER_HEAD;
                            case GET_OF_PART -> GatewayRequest.Lookup.Request.GET_OF_PART;
                        })
                .setMayChange(lookup.mayChange())
                .build();
    }

    static ResponseWatch decode(GatewayRequest.Lookup lookup, RunningTime clock) {
        NameRequest request = switch (lookup.getRequest()) {
            case HEAD, UNRECOGNIZED -> NameRequest.HEAD;
            case GET -> NameRequest.GET;
            case GET_AFTER_HEAD -> NameRequest.GET_AFTER_HEAD;
            case GET_OF_PART -> NameRequest.GET_OF_PART;
        };
        return new ResponseWatch(clock, request, lookup.getMayChange(), false);
    }

    /** Limits the length of a text from another member. */
    static String text(String text) {
        return SafeText.shorten(text, TEXT_CHARS_MAX, "");
    }
}
