package ringpull.core.tls;

import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.cert.CertificateEncodingException;
import java.security.cert.X509Certificate;
import java.util.HexFormat;

/** SHA-256 fingerprints, in 64 lower-case hex digits. */
public final class CertificateFingerprint {
    private CertificateFingerprint() {}

    /** Returns the fingerprint of the whole certificate. It differs between certificates for the same key. */
    public static String ofCertificate(X509Certificate certificate) throws CertificateEncodingException {
        return of(certificate.getEncoded());
    }

    /**
     * Returns the fingerprint of the public key and its algorithm (SubjectPublicKeyInfo). It is the same for every
     * certificate of that key.
     */
    public static String ofKey(X509Certificate certificate) {
        return of(certificate.getPublicKey().getEncoded());
    }

    /** Returns the SHA-256 of arbitrary bytes. */
    public static String of(byte[] bytes) {
        try {
            return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java has SHA-256", e);
        }
    }
}
