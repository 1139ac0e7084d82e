package ringpull.core.tls;

import java.security.cert.CertificateException;

/** Signals that a peer is reachable, but its certificate is not valid for this ring. */
public final class RefusedCertificate extends CertificateException {
    private static final long serialVersionUID = 1;

    private final Kind kind;

    /** The reason for the rejection. */
    public enum Kind {
        /** The certificate was issued from a different ring secret. */
        OTHER_SECRET,
        /** The certificate was not issued by a CA that this node trusts. */
        OTHER_AUTHORITY,
        /** The certificate is for a ring with a different name. */
        OTHER_RING,
        /** The certificate is invalid for another reason: for example it is expired, revoked or names no member. */
        INVALID
    }

    /** @param message a clause about the certificate, such as "it has expired" */
    RefusedCertificate(Kind kind, String message) {
        super(message);
        this.kind = kind;
    }

    public Kind kind() {
        return kind;
    }
}
