package ringpull.api.mirror.registry;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.util.regex.Pattern;
import ringpull.api.mirror.exchange.Refusal;
import ringpull.core.blob.Reason;

/** Adapts an error to the way in which a registry's clients read it. docs/design/connections.md has their behaviour. */
final class RegistryRefusals {
    /** A list of referrers, or a tag under which a signature or such a list is stored. */
    private static final Pattern SIGNATURES =
            Pattern.compile("[^?]*/(?:referrers/|manifests/sha[0-9]{3}-[0-9a-f]{64})[^/?]*(?:\\?.*)?");

    private RegistryRefusals() {}

    static Refusal adapt(Refusal why, HttpRequest request) {
        Refusal refusal = why;
        // After a 404, containerd concludes that there is no signature, and does not ask the registry.
        if (why.status().equals(HttpResponseStatus.NOT_FOUND)
                && why.reason() != Reason.NOT_FOUND
                && SIGNATURES.matcher(request.uri()).matches()) {
            refusal = Refusal.failed(why.reason(), why.detail());
        }
        // After other codes, Docker retries a layer for more than a minute before it asks the registry.
        if (refusal.status().equals(HttpResponseStatus.FAILED_DEPENDENCY)
                && request.headers().get(HttpHeaderNames.USER_AGENT, "").startsWith("docker/")) {
            refusal = refusal.as(refusal.status(), "UNSUPPORTED");
        }
        return request.method().equals(HttpMethod.HEAD) ? refusal.withCauseInStatus() : refusal;
    }

    /** Turns a denial into a 404, for a client that the registry may well accept. */
    static Refusal declined(Refusal denial) {
        return denial.as(HttpResponseStatus.NOT_FOUND, "DENIED");
    }
}
