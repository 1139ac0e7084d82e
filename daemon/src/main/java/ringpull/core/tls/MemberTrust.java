package ringpull.core.tls;

import com.google.common.base.Throwables;
import io.netty.handler.ssl.OpenSslCertificateException;
import java.io.IOException;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateException;
import java.security.cert.CertificateExpiredException;
import java.security.cert.CertificateNotYetValidException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509ExtendedTrustManager;
import javax.net.ssl.X509TrustManager;

/**
 * Decides which peers this member accepts, on both incoming and outgoing connections. The peer's certificate must chain
 * to a trusted CA, must not be revoked, and must belong to the same ring. Host names are not verified, because
 * addresses do not identify members. Thread-safe.
 */
final class MemberTrust extends X509ExtendedTrustManager {
    // OpenSSL's verification error codes. Netty's constants for them require its native library, which is not available
    // for every architecture.
    private static final int NOT_YET_VALID = 9;
    private static final int EXPIRED = 10;
    private static final int UNKNOWN_AUTHORITY = 20;
    private static final int REVOKED = 23;
    private static final int NOT_A_MEMBER = 28;

    private final X509TrustManager authorities;
    private final Revocations revoked;
    private final Optional<String> cluster;
    private final BiConsumer<X509Certificate, String> refused;

    /**
     * @param cluster the ring name in this member's own certificate
     * @param refused called with each rejected certificate and the reason
     */
    MemberTrust(
            List<X509Certificate> authorities,
            Revocations revoked,
            Optional<String> cluster,
            BiConsumer<X509Certificate, String> refused) {
        this.authorities =
                pkix(authorities.stream().filter(ca -> !revoked.contains(ca)).toList());
        this.revoked = revoked;
        this.cluster = cluster;
        this.refused = refused;
    }

    private static X509TrustManager pkix(List<X509Certificate> authorities) {
        try {
            KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
            store.load(null, null);
            for (int i = 0; i < authorities.size(); i++) {
                store.setCertificateEntry("ca-" + i, authorities.get(i));
            }
            TrustManagerFactory factory = TrustManagerFactory.getInstance("PKIX");
            factory.init(store);
            for (TrustManager manager : factory.getTrustManagers()) {
                if (manager instanceof X509TrustManager x509) {
                    return x509;
                }
            }
            throw new IllegalStateException("this Java has no PKIX trust manager");
        } catch (GeneralSecurityException | IOException e) {
            throw new IllegalStateException("this Java cannot hold certificates in memory", e);
        }
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String authType) throws CertificateException {
        check(chain, () -> authorities.checkClientTrusted(chain, authType));
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String authType) throws CertificateException {
        check(chain, () -> authorities.checkServerTrusted(chain, authType));
    }

    /** Returns whether a chain that was accepted for an open connection is still trusted, ignoring expiry. */
    boolean stillTrusts(X509Certificate[] chain) {
        Instant end = Stream.of(chain)
                .map(certificate -> certificate.getNotAfter().toInstant())
                .min(Comparator.naturalOrder())
                .orElseThrow();
        Optional<Refusal> refusal =
                Certificates.vouchedFor(List.of(chain), List.of(authorities.getAcceptedIssuers()), end)
                        ? memberRefusal(chain)
                        : Optional.of(new Refusal("its CA is no longer trusted", UNKNOWN_AUTHORITY));
        refusal.ifPresent(why -> refused.accept(chain[0], why.why));
        return refusal.isEmpty();
    }

    private interface Path {
        void check() throws CertificateException;
    }

    /**
     * The reason why a certificate is rejected.
     *
     * @param kind the machine-readable reason
     * @param why the human-readable reason
     * @param alert the OpenSSL verification error code, which determines the TLS alert sent to the peer
     */
    private record Refusal(RefusedCertificate.Kind kind, String why, int alert) {
        private Refusal(String why, int alert) {
            this(RefusedCertificate.Kind.INVALID, why, alert);
        }
    }

    private void check(X509Certificate[] chain, Path path) throws CertificateException {
        if (chain.length == 0) {
            throw new CertificateException("no certificate");
        }
        Optional<Refusal> refusal = pathRefusal(chain[0], path).or(() -> memberRefusal(chain));
        if (refusal.isPresent()) {
            Refusal found = refusal.get();
            refused.accept(chain[0], found.why);
            throw new OpenSslCertificateException(
                    "the peer's certificate is refused: " + found.why,
                    new RefusedCertificate(found.kind, found.why),
                    found.alert);
        }
    }

    private Optional<Refusal> pathRefusal(X509Certificate leaf, Path path) {
        if (authorities.getAcceptedIssuers().length == 0) {
            return Optional.of(new Refusal("every CA that this node trusts is revoked", UNKNOWN_AUTHORITY));
        }
        try {
            path.check();
            return Optional.empty();
        } catch (CertificateException | IllegalArgumentException e) {
            // The root cause has the most concise message.
            Throwable cause = Throwables.getRootCause(e);
            return Optional.of(
                    switch (cause) {
                        case CertificateExpiredException x ->
                            new Refusal("it has expired (" + x.getMessage() + ")", EXPIRED);
                        case CertificateNotYetValidException x ->
                            new Refusal("it is not valid yet (" + x.getMessage() + ")", NOT_YET_VALID);
                        default -> unknownAuthority(leaf, String.valueOf(cause.getMessage()));
                    });
        }
    }

    /**
     * Identifies the common misconfiguration behind a failed path validation. The certificate's fields are unverified
     * here, but they only select the reason for the rejection.
     */
    private Refusal unknownAuthority(X509Certificate leaf, String otherwise) {
        Optional<Refusal> otherRing = ringRefusal(leaf);
        if (otherRing.isPresent() && otherRing.get().kind == RefusedCertificate.Kind.OTHER_RING) {
            return otherRing.get();
        }
        boolean secretHere = Stream.of(authorities.getAcceptedIssuers())
                .anyMatch(authority -> SecretAuthority.is(authority.getSubjectX500Principal()));
        if (SecretAuthority.is(leaf.getIssuerX500Principal())) {
            return secretHere
                    ? new Refusal(
                            RefusedCertificate.Kind.OTHER_SECRET,
                            "it was derived from another secret than the one in this node's [peer] secret_file",
                            UNKNOWN_AUTHORITY)
                    : new Refusal(
                            RefusedCertificate.Kind.OTHER_AUTHORITY,
                            "it was derived from a secret whose CA is not in [peer] ca of this node: add the output of"
                                    + " \"ringpull secret --ca\" on that node to the file",
                            UNKNOWN_AUTHORITY);
        }
        return new Refusal(
                RefusedCertificate.Kind.OTHER_AUTHORITY,
                secretHere
                        ? "it was not derived from a secret, and this node does not trust its CA: set [peer] ca in"
                                + " addition to secret_file"
                        : otherwise,
                UNKNOWN_AUTHORITY);
    }

    private Optional<Refusal> memberRefusal(X509Certificate[] chain) {
        for (X509Certificate certificate : chain) {
            if (revoked.contains(certificate)) {
                return Optional.of(new Refusal("it is revoked", REVOKED));
            }
        }
        return ringRefusal(chain[0]);
    }

    private Optional<Refusal> ringRefusal(X509Certificate leaf) {
        try {
            Optional<String> theirs = PeerIdentity.of(leaf).cluster();
            return theirs.equals(cluster)
                    ? Optional.empty()
                    : Optional.of(new Refusal(
                            theirs.isPresent() && cluster.isPresent()
                                    ? RefusedCertificate.Kind.OTHER_RING
                                    : RefusedCertificate.Kind.INVALID,
                            "it is for " + ring(theirs) + ", but this node's is for " + ring(cluster),
                            NOT_A_MEMBER));
        } catch (CertificateException e) {
            return Optional.of(new Refusal(String.valueOf(e.getMessage()), NOT_A_MEMBER));
        }
    }

    private static String ring(Optional<String> name) {
        return name.map(text -> "the ring " + text).orElse("an unnamed ring");
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String authType, Socket socket)
            throws CertificateException {
        checkClientTrusted(chain, authType);
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String authType, Socket socket)
            throws CertificateException {
        checkServerTrusted(chain, authType);
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
            throws CertificateException {
        checkClientTrusted(chain, authType);
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
            throws CertificateException {
        checkServerTrusted(chain, authType);
    }

    @Override
    public X509Certificate[] getAcceptedIssuers() {
        return authorities.getAcceptedIssuers();
    }
}
