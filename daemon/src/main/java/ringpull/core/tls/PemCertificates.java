package ringpull.core.tls;

import java.io.IOException;
import java.nio.file.Path;
import java.security.PrivateKey;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import ringpull.core.config.Config;

/** Reads the certificates from the PEM files in {@code [peer] cert}, {@code key} and {@code ca}. */
record PemCertificates(Config.Tls files) implements CertificateSource {
    /** Maximum length of the chain, and maximum number of CAs. */
    private static final int CERTIFICATES_MAX = 256;

    @Override
    public List<Path> watched() {
        return List.of(files.cert(), files.key(), files.ca());
    }

    @Override
    public Path certificate() {
        return files.cert();
    }

    @Override
    public CertificateSet read(Instant now) throws IOException {
        List<X509Certificate> chain = read("cert", () -> Pem.certificates(files.cert()));
        List<X509Certificate> authorities = read("ca", () -> Pem.certificates(files.ca()));
        X509Certificate leaf = chain.getFirst();
        Optional<String> unusable = MemberKeyKind.problem(leaf.getPublicKey());
        if (unusable.isPresent()) {
            throw new IOException("[peer] cert: " + files.cert() + ": " + unusable.get());
        }
        PrivateKey key = read("key", () -> Pem.privateKey(files.key(), leaf.getPublicKey()));
        if (chain.size() > CERTIFICATES_MAX || authorities.size() > CERTIFICATES_MAX) {
            throw new IOException("[peer] cert, ca: more than " + CERTIFICATES_MAX + " certificates in one file");
        }
        if (!Certificates.matches(key, leaf)) {
            throw new IOException(
                    "[peer] key: " + files.key() + " is not the key of the first certificate in " + files.cert());
        }
        if (!Certificates.forBothDirections(leaf)) {
            throw new IOException("[peer] cert: " + files.cert()
                    + " is not valid for both directions: a node's certificate needs the usages client auth and server"
                    + " auth, or no extended key usage at all");
        }
        if (!Certificates.vouchedFor(chain, authorities, now)) {
            throw new IOException("[peer] ca: no CA in " + files.ca() + " issued the certificate in "
                    + files.cert() + ", whose issuer is " + leaf.getIssuerX500Principal()
                    + "; if there are intermediate CAs, append their certificates to cert");
        }
        try {
            return new CertificateSet(chain, key, authorities, PeerIdentity.of(leaf));
        } catch (CertificateException e) {
            throw new IOException("[peer] cert: " + files.cert() + ": " + e.getMessage(), e);
        }
    }

    private interface Reading<T> {
        T read() throws IOException;
    }

    private static <T> T read(String name, Reading<T> reading) throws IOException {
        try {
            return reading.read();
        } catch (IOException e) {
            throw new IOException("[peer] " + name + ": " + e.getMessage(), e);
        }
    }
}
