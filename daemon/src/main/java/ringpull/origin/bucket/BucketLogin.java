package ringpull.origin.bucket;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import ringpull.origin.url.FileLink;

/**
 * The credentials for Google or Azure. Each part may be empty.
 *
 * @param signature a query that grants access
 * @param problem why the credentials that the user has configured cannot be used
 */
public record BucketLogin(String bearer, String signature, String problem) {
    public static final BucketLogin ANONYMOUS = new BucketLogin("", "", "");

    private static final Duration BRIEFLY = Duration.ofMinutes(2);

    public static Renewing.Issued<BucketLogin> ofToken(String bearer, Duration lifetime) {
        return new Renewing.Issued<>(new BucketLogin(bearer, "", ""), lifetime);
    }

    /** Reads the answer of an OAuth 2.0 token server. */
    public static Renewing.Issued<BucketLogin> ofToken(TokenReply reply) throws IOException {
        return ofToken(
                reply.text("access_token"),
                reply.number("expires_in").map(Duration::ofSeconds).orElse(BRIEFLY));
    }

    public static Renewing.Issued<BucketLogin> anonymous() {
        return new Renewing.Issued<>(ANONYMOUS, BRIEFLY);
    }

    /** Public buckets still work if the credentials of a host have never worked. */
    public static Renewing.Issuer<BucketLogin> orAnonymous(Renewing.Issuer<BucketLogin> issuer) {
        AtomicBoolean hasWorked = new AtomicBoolean();
        return () -> {
            try {
                Renewing.Issued<BucketLogin> issued = issuer.issue();
                hasWorked.set(true);
                return issued;
            } catch (IOException e) {
                if (hasWorked.get()) {
                    throw e;
                }
                return new Renewing.Issued<>(new BucketLogin("", "", String.valueOf(e.getMessage())), BRIEFLY);
            }
        };
    }

    boolean isAnonymous() {
        return bearer.isEmpty() && signature.isEmpty();
    }

    FileLink link(String url) {
        return new FileLink(
                signature.isEmpty() ? url : url + (url.contains("?") ? "&" : "?") + signature, bearer, !isAnonymous());
    }

    @Override
    public String toString() {
        return "BucketLogin[…]";
    }
}
