package ringpull.core.pki;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.CertificateEncodingException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import ringpull.core.tls.CertificateFingerprint;
import ringpull.core.tls.Certificates;
import ringpull.core.tls.MemberKeyKind;
import ringpull.core.tls.PeerIdentity;
import ringpull.core.tls.Pem;

/**
 * Describes the certificates in a PEM file, and whether a member can use them.
 *
 * @param key whether the private key matches the first certificate; empty if there is no key file
 * @param chain whether the first certificate chains to a CA in the CA file; empty if there is no CA file
 * @param problems one message per problem; empty if there are none
 */
public record CertificateReport(
        List<Entry> certificates, Optional<Check> key, Optional<Check> chain, List<String> problems) {
    public CertificateReport {
        certificates = List.copyOf(certificates);
        problems = List.copyOf(problems);
    }

    /**
     * One certificate.
     *
     * @param identity the member identity; empty for a CA, or if the certificate has no valid identity
     * @param cluster the ring that the certificate is for; empty if it names none
     * @param fingerprint SHA-256 of the certificate
     * @param keyFingerprint SHA-256 of its public key
     */
    public record Entry(
            String subject,
            String issuer,
            boolean authority,
            String identity,
            String cluster,
            String memberId,
            String fingerprint,
            String keyFingerprint,
            Instant from,
            Instant until) {}

    /** The result of checking a key file or a CA file against the certificate. */
    public record Check(Path file, boolean good) {}

    /**
     * Reads and checks the files.
     *
     * @throws IOException with a message that names the unreadable file
     */
    public static CertificateReport of(Path file, Optional<Path> key, Optional<Path> ca, Instant now)
            throws IOException {
        List<X509Certificate> chain = Pem.certificates(file);
        X509Certificate first = chain.getFirst();
        List<String> problems = new ArrayList<>();
        List<Entry> entries = new ArrayList<>();
        for (X509Certificate certificate : chain) {
            entries.add(entry(certificate, problems));
            validity(certificate, now, problems);
        }
        if (!entries.getFirst().authority()) {
            MemberKeyKind.problem(first.getPublicKey())
                    .ifPresent(why -> problems.add("no node can use the certificate: " + why));
            if (!Certificates.forBothDirections(first)) {
                problems.add("the certificate is not valid for both directions: a node needs the extended key usages"
                        + " client auth and server auth, or none at all");
            }
        }
        Optional<Check> keyCheck = Optional.empty();
        if (key.isPresent()) {
            boolean good = Certificates.matches(Pem.privateKey(key.get(), first.getPublicKey()), first);
            keyCheck = Optional.of(new Check(key.get(), good));
            if (!good) {
                problems.add(key.get() + " is not the key of the first certificate");
            }
        }
        Optional<Check> chainCheck = Optional.empty();
        if (ca.isPresent()) {
            boolean good = Certificates.vouchedFor(chain, Pem.certificates(ca.get()), now);
            chainCheck = Optional.of(new Check(ca.get(), good));
            if (!good) {
                problems.add("no CA in " + ca.get() + " issued the first certificate");
            }
        }
        return new CertificateReport(entries, keyCheck, chainCheck, problems);
    }

    /**
     * Returns the first of the named files that exists in the certificate's directory, such as {@code node.key} for
     * {@code node.pem}.
     */
    public static Optional<Path> beside(Path certificate, String... names) {
        for (String name : names) {
            Path file = certificate.resolveSibling(name);
            if (Files.isRegularFile(file)) {
                return Optional.of(file);
            }
        }
        return Optional.empty();
    }

    private static Entry entry(X509Certificate certificate, List<String> problems) {
        boolean authority = certificate.getBasicConstraints() >= 0;
        Optional<PeerIdentity> identity = Optional.empty();
        if (!authority) {
            try {
                identity = Optional.of(PeerIdentity.of(certificate));
            } catch (CertificateException e) {
                problems.add("the certificate does not identify a node: " + e.getMessage());
            }
        }
        return new Entry(
                certificate.getSubjectX500Principal().getName(),
                certificate.getIssuerX500Principal().getName(),
                authority,
                identity.map(PeerIdentity::text).orElse(""),
                identity.flatMap(PeerIdentity::cluster).orElse(""),
                identity.map(PeerIdentity::memberId).orElse(""),
                fingerprint(certificate),
                CertificateFingerprint.ofKey(certificate),
                certificate.getNotBefore().toInstant(),
                certificate.getNotAfter().toInstant());
    }

    private static String fingerprint(X509Certificate certificate) {
        try {
            return CertificateFingerprint.ofCertificate(certificate);
        } catch (CertificateEncodingException e) {
            throw new IllegalStateException("cannot encode a parsed certificate", e);
        }
    }

    private static void validity(X509Certificate certificate, Instant now, List<String> problems) {
        String subject = certificate.getSubjectX500Principal().getName();
        Instant from = certificate.getNotBefore().toInstant();
        Instant until = certificate.getNotAfter().toInstant();
        if (now.isBefore(from)) {
            problems.add("the certificate of " + subject + " is valid only from " + from);
        } else if (now.isAfter(until)) {
            problems.add("the certificate of " + subject + " expired on " + until);
        } else if (now.isAfter(Certificates.renewalDue(from, until))) {
            problems.add("the certificate of " + subject + " expires on " + until + ": renew it");
        }
    }
}
