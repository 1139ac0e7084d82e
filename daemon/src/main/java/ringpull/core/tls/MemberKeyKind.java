package ringpull.core.tls;

import java.security.AlgorithmParameters;
import java.security.GeneralSecurityException;
import java.security.PublicKey;
import java.security.interfaces.ECPublicKey;
import java.security.spec.ECGenParameterSpec;
import java.security.spec.ECParameterSpec;
import java.util.Optional;

/**
 * Checks that a member's key is of a type that the TLS libraries on both sides can sign and verify with by default.
 * Java supports more types, and a CA may use any of those.
 */
public final class MemberKeyKind {
    private static final String P256 = "secp256r1";
    private static final String P384 = "secp384r1";

    private MemberKeyKind() {}

    /** Returns why handshakes fail with this key and which key types work, or empty if the key is supported. */
    public static Optional<String> problem(PublicKey key) {
        String kind = key.getAlgorithm();
        if (key instanceof ECPublicKey curved) {
            if (isOn(P256, curved) || isOn(P384, curved)) {
                return Optional.empty();
            }
            int bits = curved.getParams().getCurve().getField().getFieldSize();
            kind = "EC on another curve, of " + bits + " bits";
        } else if (kind.equals("RSA")) {
            return Optional.empty();
        }
        return Optional.of(
                "its key is " + kind + ", and nodes cannot connect to each other with such keys: use RSA, or EC on"
                        + " the curve P-256 or P-384; a CA may have any key");
    }

    private static boolean isOn(String curve, ECPublicKey key) {
        try {
            AlgorithmParameters parameters = AlgorithmParameters.getInstance("EC");
            parameters.init(new ECGenParameterSpec(curve));
            return parameters
                    .getParameterSpec(ECParameterSpec.class)
                    .getCurve()
                    .equals(key.getParams().getCurve());
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this Java does not know the curve " + curve, e);
        }
    }
}
