package ringpull.catalog.grant;

import java.nio.charset.StandardCharsets;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;

/** @param hash the hash of the Authorization header that a client sent for the repository */
record Credential(Repository repository, Digest hash) {
    static Credential of(Repository repository, String authorization) {
        return new Credential(repository, Digest.of(authorization.getBytes(StandardCharsets.UTF_8)));
    }
}
