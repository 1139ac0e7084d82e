package ringpull.transport.nvmeof;

import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import javax.crypto.Mac;
import javax.crypto.SecretKey;
import ringpull.host.helper.HelperRequest;

/** Derives from the session's secret the key that authenticates a reader to the holder's kernel. */
final class DerivedKey {
    private static final String ALGORITHM = "HmacSHA256";

    /** Domain separation label, so that other transports can use the same secret. */
    private static final byte[] PURPOSE = "ringpull nvmeof 1 DH-HMAC-CHAP".getBytes(StandardCharsets.US_ASCII);

    private DerivedKey() {}

    static HelperRequest.Key of(SecretKey secret) {
        try {
            Mac mac = Mac.getInstance(ALGORITHM);
            mac.init(secret);
            return HelperRequest.Key.of(mac.doFinal(PURPOSE));
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("every Java has " + ALGORITHM, e);
        }
    }
}
