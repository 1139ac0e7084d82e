package ringpull.core.pki;

import java.io.IOException;
import java.nio.file.Path;
import java.security.KeyPair;
import java.security.PrivateKey;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import ringpull.core.tls.CertificateSet;
import ringpull.core.tls.CertificateSource;
import ringpull.core.tls.PeerIdentity;
import ringpull.core.tls.PeerTls;
import ringpull.core.tls.Pem;

/** Provides a certificate that the member issues to itself, using the CA derived from the ring secret. */
public final class SecretCertificates implements CertificateSource {
    private static final Path MACHINE_ID = Path.of("/etc/machine-id");

    private final Path secrets;
    private final Optional<Path> ca;
    private final String cluster;
    private final MemberKey member;

    SecretCertificates(Path secrets, Optional<Path> ca, String cluster, MemberKey member) {
        this.secrets = secrets;
        this.ca = ca;
        this.cluster = cluster;
        this.member = member;
    }

    /**
     * Creates the certificate source for the node with the given state directory.
     *
     * @param secrets the file of ring secrets; the first is used for signing, and all are trusted
     * @param ca a PEM file of additional CAs to trust
     * @param node the name of the node
     */
    public static SecretCertificates of(Path secrets, Optional<Path> ca, String cluster, Path state, String node)
            throws IOException {
        return new SecretCertificates(secrets, ca, cluster, MemberKey.load(state, MACHINE_ID, node));
    }

    /**
     * Sets up TLS with a temporary certificate, for a client that only queries a ring. Nothing is written to disk.
     *
     * @param secrets the ring secrets; the first is used for signing, and all are trusted
     * @throws IllegalArgumentException with a message for the user, if the ring name is not valid in a certificate
     */
    public static PeerTls visitor(List<RingSecret> secrets, String cluster, InstantSource clock) throws IOException {
        KeyPair keys = Authority.newKeys();
        List<Authority> authorities =
                secrets.stream().map(secret -> secret.authority(cluster)).toList();
        Authority.Request request = new Authority.Request(cluster, MemberKey.name("visitor", keys), List.of());
        CertificateSet set = set(
                authorities.getFirst().issue(request, keys.getPublic()),
                keys.getPrivate(),
                authorities.stream().map(Authority::certificate).toList());
        return PeerTls.visiting(set, clock);
    }

    @Override
    public List<Path> watched() {
        return Stream.concat(Stream.of(secrets), ca.stream()).toList();
    }

    @Override
    public Path certificate() {
        return member.file();
    }

    @Override
    public CertificateSet read(Instant now) throws IOException {
        List<Authority> own = named("secret_file", () -> RingSecret.read(secrets)).stream()
                .map(secret -> secret.authority(cluster))
                .toList();
        List<X509Certificate> trusted =
                new ArrayList<>(own.stream().map(Authority::certificate).toList());
        if (ca.isPresent()) {
            trusted.addAll(named("ca", () -> Pem.certificates(ca.get())));
        }
        try {
            return set(
                    member.certificate(own.getFirst(), cluster), member.keys().getPrivate(), trusted);
        } catch (IllegalArgumentException e) {
            throw new IOException("[ring] cluster: " + e.getMessage(), e);
        }
    }

    private interface Reading<T> {
        T read() throws IOException;
    }

    private static <T> T named(String key, Reading<T> reading) throws IOException {
        try {
            return reading.read();
        } catch (IOException e) {
            throw new IOException("[peer] " + key + ": " + e.getMessage(), e);
        }
    }

    private static CertificateSet set(X509Certificate certificate, PrivateKey key, List<X509Certificate> trusted) {
        try {
            return new CertificateSet(List.of(certificate), key, trusted, PeerIdentity.of(certificate));
        } catch (CertificateException e) {
            throw new IllegalStateException("a certificate that was just issued names no member", e);
        }
    }
}
