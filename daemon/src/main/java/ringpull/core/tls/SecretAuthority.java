package ringpull.core.tls;

import javax.security.auth.x500.X500Principal;

/** The subject name that identifies a CA whose key is derived from a ring secret. */
public final class SecretAuthority {
    public static final String ORGANIZATION = "Ringpull";
    public static final String UNIT = "secret";

    private static final String NAME_END = ",OU=" + UNIT + ",O=" + ORGANIZATION;

    private SecretAuthority() {}

    static boolean is(X500Principal name) {
        return name.getName().endsWith(NAME_END);
    }
}
