package ringpull.catalog.grant;

import java.nio.charset.StandardCharsets;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;

/** @param hash the hash of the Authorization header that a client sent for the repository */
record Credential(Source source, Digest hash) {
    static Credential of(Source source, String authorization) {
        return new Credential(source, Digest.of(authorization.getBytes(StandardCharsets.UTF_8)));
    }
}
