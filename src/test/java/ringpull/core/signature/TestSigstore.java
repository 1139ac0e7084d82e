package ringpull.core.signature;

import static java.nio.charset.StandardCharsets.UTF_8;
import static ringpull.core.signature.TestSigner.JSON;
import static ringpull.core.signature.TestSigner.base64;

import com.fasterxml.jackson.databind.node.ObjectNode;
import com.google.common.primitives.Bytes;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.SecureRandom;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Date;
import java.util.Map;
import java.util.Optional;
import org.bouncycastle.asn1.ASN1ObjectIdentifier;
import org.bouncycastle.asn1.DEROctetString;
import org.bouncycastle.asn1.DERUTF8String;
import org.bouncycastle.asn1.x509.AlgorithmIdentifier;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.cert.X509v3CertificateBuilder;
import org.bouncycastle.cms.jcajce.JcaSimpleSignerInfoGeneratorBuilder;
import org.bouncycastle.operator.jcajce.JcaDigestCalculatorProviderBuilder;
import org.bouncycastle.tsp.TSPAlgorithms;
import org.bouncycastle.tsp.TimeStampRequestGenerator;
import org.bouncycastle.tsp.TimeStampResponseGenerator;
import org.bouncycastle.tsp.TimeStampTokenGenerator;
import ringpull.core.blob.Digest;

/** A Sigstore in memory: an authority, a log of its certificates, and a log of signatures in which each is the only entry. */
public final class TestSigstore {
    public static final String ISSUER = "https://login.test";

    private static final String LOG = "log.test";

    private final SecureRandom random;
    private final TestAuthority authority;
    private final TestSigner certificateLog;
    private final TestSigner signatureLog;
    private final TestSigner timestamper = new TestSigner();
    private final X509Certificate timestamperCertificate;

    /** The name under which the log signs its checkpoints. */
    String origin = LOG;

    KeyPurposeId purpose = KeyPurposeId.id_kp_codeSigning;

    /** The certificates have long expired, as they have in practice. */
    final Instant issued = Instant.ofEpochSecond(Instant.now().getEpochSecond()).minus(Duration.ofDays(30));

    public TestSigstore() throws Exception {
        this(new SecureRandom());
    }

    TestSigstore(SecureRandom random) throws Exception {
        this.random = random;
        authority = new TestAuthority("sigstore", Optional.empty(), new TestSigner(random));
        certificateLog = new TestSigner(random);
        signatureLog = new TestSigner(random);
        timestamperCertificate = authority.issueForTimestamps(timestamper);
    }

    private static Digest id(TestSigner owner) {
        return Digest.of(owner.keys.getPublic().getEncoded());
    }

    public Path writeRoot(Path file) throws Exception {
        return Files.writeString(file, root().toString());
    }

    ObjectNode root() throws Exception {
        ObjectNode root =
                JSON.createObjectNode().put("mediaType", "application/vnd.dev.sigstore.trustedroot+json;version=0.1");
        String start = issued.minusSeconds(60).toString();
        Map.of("tlogs", signatureLog, "ctlogs", certificateLog).forEach((kind, owner) -> {
            ObjectNode log = root.putArray(kind)
                    .addObject()
                    .put("baseUrl", "https://" + LOG)
                    .put("hashAlgorithm", "SHA2_256");
            log.putObject("logId").put("keyId", base64(id(owner).bytes()));
            log.putObject("publicKey")
                    .put("rawBytes", base64(owner.keys.getPublic().getEncoded()))
                    .put("keyDetails", "PKIX_ECDSA_P256_SHA_256")
                    .putObject("validFor")
                    .put("start", start);
        });
        ObjectNode ca = root.putArray("certificateAuthorities").addObject().put("uri", "https://ca.test");
        ca.putObject("subject").put("organization", "test").put("commonName", "sigstore");
        ca.putObject("validFor").put("start", start);
        ca.putObject("certChain")
                .putArray("certificates")
                .addObject()
                .put("rawBytes", base64(authority.certificate.getEncoded()));
        ObjectNode timestamps = ca.deepCopy().put("uri", "https://time.test");
        timestamps
                .withArray("/certChain/certificates")
                .insertObject(0)
                .put("rawBytes", base64(timestamperCertificate.getEncoded()));
        root.putArray("timestampAuthorities").add(timestamps);
        return root;
    }

    /** Returns a copy of a bundle with one more timestamp of RFC 3161. */
    ObjectNode stamped(ObjectNode bundle, Instant time) throws Exception {
        TimeStampTokenGenerator tokens = new TimeStampTokenGenerator(
                new JcaSimpleSignerInfoGeneratorBuilder()
                        .build("SHA256withECDSA", timestamper.keys.getPrivate(), timestamperCertificate),
                new JcaDigestCalculatorProviderBuilder().build().get(new AlgorithmIdentifier(TSPAlgorithms.SHA256)),
                new ASN1ObjectIdentifier("1.2.3"));
        byte[] hash = Digest.of(bundle.at("/dsseEnvelope/signatures/0/sig").binaryValue())
                .bytes();
        byte[] response = new TimeStampResponseGenerator(tokens, TSPAlgorithms.ALLOWED)
                .generate(
                        new TimeStampRequestGenerator().generate(TSPAlgorithms.SHA256, hash),
                        BigInteger.ONE,
                        Date.from(time))
                .getEncoded();
        ObjectNode copy = bundle.deepCopy();
        copy.withArray("/verificationMaterial/timestampVerificationData/rfc3161Timestamps")
                .addObject()
                .put("signedTimestamp", base64(response));
        return copy;
    }

    /** Embeds the certificate log's timestamp, as in RFC 6962, section 3.2. */
    private X509Certificate certify(TestSigner signer, String email) throws Exception {
        X509v3CertificateBuilder draft = authority
                .draft(signer, email, issued, purpose)
                .addExtension(new ASN1ObjectIdentifier("1.3.6.1.4.1.57264.1.1"), false, ISSUER.getBytes(UTF_8))
                .addExtension(new ASN1ObjectIdentifier("1.3.6.1.4.1.57264.1.8"), false, new DERUTF8String(ISSUER));
        byte[] time = ByteBuffer.allocate(8).putLong(issued.toEpochMilli()).array();
        byte[] unsigned = TestAuthority.sign(draft, authority.signer).getTBSCertificate();
        byte[] signature = certificateLog.sign(Bytes.concat(
                new byte[2],
                time,
                new byte[] {0, 1},
                id(authority.signer).bytes(),
                new byte[1],
                sized(unsigned),
                new byte[2]));
        byte[] timestamp =
                Bytes.concat(new byte[1], id(certificateLog).bytes(), time, new byte[] {0, 0, 4, 3}, sized(signature));
        draft.addExtension(
                new ASN1ObjectIdentifier("1.3.6.1.4.1.11129.2.4.2"),
                false,
                new DEROctetString(sized(sized(timestamp))));
        return TestAuthority.sign(draft, authority.signer);
    }

    private static byte[] sized(byte[] bytes) {
        return ByteBuffer.allocate(2 + bytes.length)
                .putShort((short) bytes.length)
                .put(bytes)
                .array();
    }

    private ObjectNode entry(String body, Instant logged) {
        return JSON.createObjectNode()
                .put("body", base64(body.getBytes(UTF_8)))
                .put("integratedTime", logged.getEpochSecond())
                .put("logID", id(signatureLog).hex())
                .put("logIndex", 0);
    }

    private String promise(ObjectNode entry) throws GeneralSecurityException {
        return base64(signatureLog.sign(entry.toString().getBytes(UTF_8)));
    }

    public ObjectNode bundle(ObjectNode statement, String email) throws Exception {
        return bundle(statement, email, issued.plusSeconds(1));
    }

    ObjectNode bundle(ObjectNode statement, String email, Instant logged) throws Exception {
        TestSigner signer = new TestSigner(random);
        X509Certificate certificate = certify(signer, email);
        ObjectNode bundle = signer.tree(statement);
        String body = """
            {"apiVersion":"0.0.1","kind":"dsse","spec":{"envelopeHash":{"algorithm":"sha256","value":"%s"},\
            "payloadHash":{"algorithm":"sha256","value":"%s"},"signatures":[{"signature":"%s","verifier":"%s"}]}}\
            """.formatted(
                        Digest.of(bundle.path("dsseEnvelope").toString().getBytes(UTF_8))
                                .hex(),
                        Digest.of(statement.toString().getBytes(UTF_8)).hex(),
                        bundle.at("/dsseEnvelope/signatures/0/sig").asText(),
                        base64(pem(certificate).getBytes(UTF_8)));
        String root = base64(Digest.of(("\0" + body).getBytes(UTF_8)).bytes());
        String note = origin + " - 1\n1\n" + root + "\n";
        byte[] signedNote =
                Bytes.concat(Arrays.copyOf(id(signatureLog).bytes(), 4), signatureLog.sign(note.getBytes(UTF_8)));
        ObjectNode material = bundle.putObject("verificationMaterial");
        material.putObject("certificate").put("rawBytes", base64(certificate.getEncoded()));
        ObjectNode entry = material.putArray("tlogEntries")
                .addObject()
                .put("logIndex", "0")
                .put("integratedTime", Long.toString(logged.getEpochSecond()))
                .put("canonicalizedBody", base64(body.getBytes(UTF_8)));
        entry.putObject("logId").put("keyId", base64(id(signatureLog).bytes()));
        entry.putObject("kindVersion").put("kind", "dsse").put("version", "0.0.1");
        entry.putObject("inclusionPromise").put("signedEntryTimestamp", promise(entry(body, logged)));
        entry.putObject("inclusionProof")
                .put("logIndex", "0")
                .put("treeSize", "1")
                .put("rootHash", root)
                .putObject("checkpoint")
                .put("envelope", note + "\n— " + origin + " " + base64(signedNote) + "\n");
        return bundle;
    }

    public ObjectNode annotations(byte[] payload, String email) throws Exception {
        return annotations(payload, email, issued.plusSeconds(1));
    }

    /** The annotations of a keyless signature of cosign 2. */
    ObjectNode annotations(byte[] payload, String email, Instant logged) throws Exception {
        TestSigner signer = new TestSigner(random);
        String certificate = pem(certify(signer, email));
        ObjectNode annotations = signer.annotations(payload);
        String body = """
            {"apiVersion":"0.0.1","kind":"hashedrekord","spec":{"data":{"hash":{"algorithm":"sha256","value":"%s"}},\
            "signature":{"content":"%s","publicKey":{"content":"%s"}}}}\
            """.formatted(
                Digest.of(payload).hex(), annotations.elements().next().asText(), base64(certificate.getBytes(UTF_8)));
        ObjectNode entry = entry(body, logged);
        return annotations
                .put("dev.sigstore.cosign/certificate", certificate)
                .put(
                        "dev.sigstore.cosign/bundle",
                        JSON.createObjectNode()
                                .put("SignedEntryTimestamp", promise(entry))
                                .set("Payload", entry)
                                .toString());
    }

    static String pem(X509Certificate certificate) throws CertificateException {
        return TestSigner.pem("CERTIFICATE", certificate.getEncoded());
    }
}
