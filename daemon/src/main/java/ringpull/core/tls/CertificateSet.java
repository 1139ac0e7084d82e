package ringpull.core.tls;

import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;

/**
 * A member's certificate chain, its private key and the CAs that it trusts. The set is consistent: the key matches the
 * certificate, and the certificate chains to one of the CAs.
 *
 * @param chain this member's certificate, followed by any intermediate certificates
 */
public record CertificateSet(
        List<X509Certificate> chain, PrivateKey key, List<X509Certificate> authorities, PeerIdentity identity) {
    public CertificateSet {
        chain = List.copyOf(chain);
        authorities = List.copyOf(authorities);
    }

    X509Certificate leaf() {
        return chain.getFirst();
    }

    /** Returns the earliest expiry time in the chain. After that, peers cannot build a path to a CA. */
    Instant validUntil() {
        return chain.stream()
                .map(certificate -> certificate.getNotAfter().toInstant())
                .min(Comparator.naturalOrder())
                .orElseThrow();
    }
}
