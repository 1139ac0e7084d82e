package ringpull.core.signature;

import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Date;
import java.util.Optional;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.cert.X509v3CertificateBuilder;
import org.bouncycastle.cert.jcajce.JcaX509CertificateConverter;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;

/** A certificate authority for signers. */
public final class TestAuthority {
    private static final Duration LIFE = Duration.ofDays(400);

    final TestSigner signer;
    final X509Certificate certificate;
    private final X500Name name;

    /** @param parent empty for a root */
    public TestAuthority(String commonName, Optional<TestAuthority> parent) throws Exception {
        this(commonName, parent, new TestSigner());
    }

    TestAuthority(String commonName, Optional<TestAuthority> parent, TestSigner signer) throws Exception {
        this.signer = signer;
        name = new X500Name("CN=" + commonName);
        Instant now = Instant.now();
        X509v3CertificateBuilder builder = new JcaX509v3CertificateBuilder(
                        parent.map(above -> above.name).orElse(name),
                        BigInteger.ONE,
                        Date.from(now.minus(LIFE)),
                        Date.from(now.plus(LIFE)),
                        name,
                        signer.keys.getPublic())
                .addExtension(Extension.basicConstraints, true, new BasicConstraints(true))
                .addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.keyCertSign));
        certificate = sign(builder, parent.map(above -> above.signer).orElse(signer));
    }

    static X509Certificate sign(X509v3CertificateBuilder builder, TestSigner issuer) throws Exception {
        return new JcaX509CertificateConverter()
                .getCertificate(
                        builder.build(new JcaContentSignerBuilder("SHA256withECDSA").build(issuer.keys.getPrivate())));
    }

    /** A certificate that is valid for ten minutes, before it is signed. */
    X509v3CertificateBuilder draft(TestSigner subject, String email, Instant from, KeyPurposeId purpose)
            throws IOException {
        return new JcaX509v3CertificateBuilder(
                        name,
                        BigInteger.TWO,
                        Date.from(from),
                        Date.from(from.plusSeconds(600)),
                        new X500Name("CN=signer"),
                        subject.keys.getPublic())
                .addExtension(
                        Extension.subjectAlternativeName,
                        false,
                        new GeneralNames(new GeneralName(GeneralName.rfc822Name, email)))
                .addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.digitalSignature))
                .addExtension(Extension.extendedKeyUsage, false, new ExtendedKeyUsage(purpose));
    }

    public X509Certificate issue(TestSigner subject, String email) throws Exception {
        return sign(draft(subject, email, Instant.now().minusSeconds(5), KeyPurposeId.id_kp_codeSigning), signer);
    }

    X509Certificate issueForTimestamps(TestSigner subject) throws Exception {
        return sign(
                new JcaX509v3CertificateBuilder(
                                name,
                                BigInteger.TEN,
                                certificate.getNotBefore(),
                                certificate.getNotAfter(),
                                new X500Name("CN=time"),
                                subject.keys.getPublic())
                        .addExtension(
                                Extension.extendedKeyUsage,
                                true,
                                new ExtendedKeyUsage(KeyPurposeId.id_kp_timeStamping)),
                signer);
    }

    public Path write(Path file) throws Exception {
        return write(certificate, file);
    }

    public static Path write(X509Certificate certificate, Path file) throws Exception {
        return Files.writeString(file, TestSigner.pem("CERTIFICATE", certificate.getEncoded()));
    }
}
