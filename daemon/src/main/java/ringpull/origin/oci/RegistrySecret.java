package ringpull.origin.oci;

import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.HexFormat;
import ringpull.core.blob.Digest;

/** A credential for a registry; never printed. */
sealed interface RegistrySecret {
    /** Four hex digits of a hash of the user name, and optionally of the password or token. */
    default String id(boolean withSecret) {
        String text = switch (this) {
            case Password(String username, String password) -> username + ":" + (withSecret ? password : "");
            case IdentityToken(String token) -> withSecret ? token : "";
        };
        return HexFormat.of()
                .formatHex(Digest.of(text.getBytes(StandardCharsets.UTF_8)).bytes(), 0, 2);
    }

    /** Identifies the secret on this node. */
    default Digest hash() {
        String text = switch (this) {
            case Password password -> password.basic();
            case IdentityToken(String token) -> token;
        };
        return Digest.of(text.getBytes(StandardCharsets.UTF_8));
    }

    record Password(String username, String password) implements RegistrySecret {
        /** The value of an Authorization header. */
        String basic() {
            byte[] pair = (username + ":" + password).getBytes(StandardCharsets.UTF_8);
            return "Basic " + Base64.getEncoder().encodeToString(pair);
        }

        @Override
        public String toString() {
            return "Password[…]";
        }
    }

    /** A refresh token, as {@code docker login} stores it. */
    record IdentityToken(String token) implements RegistrySecret {
        @Override
        public String toString() {
            return "IdentityToken[…]";
        }
    }
}
