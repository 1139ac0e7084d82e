package ringpull.core.signature;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.SecureRandom;
import java.security.Signature;
import java.security.cert.X509Certificate;
import java.security.interfaces.RSAPublicKey;
import java.security.spec.MGF1ParameterSpec;
import java.security.spec.PSSParameterSpec;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.core.blob.Digest;
import ringpull.core.config.TestConfig;
import ringpull.core.tls.Pem;

class SignersTest {
    private static final Digest IMAGE = Digest.of(new byte[1]);
    private static final ObjectNode STATEMENT = TestSigner.statement(IMAGE, TestSigner.COSIGN);
    private static final byte[] PAYLOAD = TestSigner.payload("registry.test/app", IMAGE);
    private static final String RELEASE = "release@team.test";

    @TempDir
    Path temp;

    private static Signers signers(String... lines) throws IOException {
        return new Signers(TestConfig.of("[[policy]]", "images = ['*']", String.join("\n", lines))
                .policies()
                .getFirst());
    }

    private static Envelope envelope(ObjectNode bundle) throws SignatureInvalid {
        return Envelope.ofBundle(bundle.toString().getBytes(UTF_8));
    }

    private static void assertRefused(Signers signers, Envelope envelope, String why) {
        assertThatThrownBy(() -> signers.verify(envelope, Instant.now()))
                .isInstanceOf(SignatureInvalid.class)
                .hasMessageContaining(why);
    }

    @ParameterizedTest
    @CsvSource({
        "secp256r1,SHA256withECDSA",
        "secp384r1,SHA384withECDSA",
        "secp384r1,SHA256withECDSA",
        "secp521r1,SHA512withECDSA",
        "RSA,SHA256withRSA",
        "RSA,SHA512withRSA",
        "secp256r1,SHA384withECDSAinP1363Format",
        "Ed25519,Ed25519"
    })
    void aKeyAcceptsOnlyWhatItHasSigned(String kind, String algorithm) throws Exception {
        TestSigner signer = new TestSigner(
                kind.startsWith("secp")
                        ? TestSigner.ec(kind, new SecureRandom())
                        : KeyPairGenerator.getInstance(kind).generateKeyPair(),
                algorithm);
        Signers signers = signers("keys = ['" + signer.writePublicKey(temp.resolve("a.pub")) + "']");
        ObjectNode changed = signer.tree(STATEMENT);
        changed.withObjectProperty("dsseEnvelope").put("payload", TestSigner.base64(PAYLOAD));
        ObjectNode zeros = signer.tree(STATEMENT);
        ((ObjectNode) zeros.at("/dsseEnvelope/signatures/0")).put("sig", "MAYCAQACAQA=");

        assertThat(signers.verify(envelope(signer.tree(STATEMENT)), Instant.now()))
                .endsWith("a.pub");
        assertThat(signers.verify(Envelope.ofLayer(PAYLOAD, signer.annotations(PAYLOAD)), Instant.now()))
                .endsWith("a.pub");
        for (ObjectNode bundle : List.of(changed, zeros, new TestSigner().tree(STATEMENT))) {
            assertRefused(signers, envelope(bundle), "does not match the key");
        }
    }

    @Test
    void pssIsAcceptedWithTheSaltsOfKeyManagementServices() throws Exception {
        KeyPair keys = KeyPairGenerator.getInstance("RSA").generateKeyPair();
        int bytes = ((RSAPublicKey) keys.getPublic()).getModulus().bitLength() / 8;
        for (int bits : List.of(256, 384, 512)) {
            for (int salt : List.of(bits / 8, bytes - bits / 8 - 2)) {
                Signature signature = Signature.getInstance("RSASSA-PSS");
                signature.setParameter(
                        new PSSParameterSpec("SHA-" + bits, "MGF1", new MGF1ParameterSpec("SHA-" + bits), salt, 1));
                signature.initSign(keys.getPrivate());
                signature.update(PAYLOAD);
                assertThat(Signers.isValid(keys.getPublic(), PAYLOAD, signature.sign()))
                        .as("SHA-%d, salt %d", bits, salt)
                        .isTrue();
            }
        }
    }

    @Test
    void aKeyThatIsCommentedOutIsNotTrusted() throws Exception {
        TestSigner old = new TestSigner();
        TestSigner current = new TestSigner();
        Path file = temp.resolve("keys.pub");
        String pem = old.publicKey();
        for (String disabled : List.of(
                pem.replaceAll("(?m)^", "# "),
                "#" + pem,
                "; " + pem.replace('\n', ' ') + "\n",
                pem.indent(1),
                "# " + pem.strip() + pem)) {
            for (String text : List.of(disabled + current.publicKey(), current.publicKey() + disabled)) {
                Signers signers = signers("keys = ['" + Files.writeString(file, text) + "']");
                signers.verify(envelope(current.tree(STATEMENT)), Instant.now());
                assertRefused(signers, envelope(old.tree(STATEMENT)), "does not match the key");
            }
        }
        Files.writeString(file, pem.replaceAll("(?m)^(?!-)", "#"));
        assertThatThrownBy(() -> signers("keys = ['" + file + "']")).hasMessageContaining("not base64");
    }

    @Test
    void aWithdrawnOrUnsupportedKeyLeavesTheOthersInUse() throws Exception {
        TestSigner current = new TestSigner();
        Path withdrawn = Files.writeString(
                temp.resolve("old.pub"), new TestSigner().publicKey().replaceAll("(?m)^", "#"));
        KeyPairGenerator rsa = KeyPairGenerator.getInstance("RSA");
        rsa.initialize(1024);
        TestSigner weak = new TestSigner(rsa.generateKeyPair(), "SHA256withRSA");
        Signers signers = signers("keys = ['%s', '%s', '%s']"
                .formatted(
                        withdrawn,
                        weak.writePublicKey(temp.resolve("weak.pub")),
                        current.writePublicKey(temp.resolve("new.pub"))));

        assertThat(signers.verify(envelope(current.tree(STATEMENT)), Instant.now()))
                .endsWith("new.pub");
        assertRefused(signers, envelope(weak.tree(STATEMENT)), "does not match the key");
        assertThat(signers.problems()).singleElement().asString().contains("weak.pub");
        assertThatThrownBy(() -> signers("keys = ['" + withdrawn + "']")).hasMessageContaining("is commented out");
    }

    @Test
    void aCertificateThatIsCommentedOutIsInNoBundle() throws Exception {
        X509Certificate kept = new TestAuthority("kept", Optional.empty()).certificate;
        String old = TestSigstore.pem(new TestAuthority("old", Optional.empty()).certificate);
        Path file = Files.writeString(temp.resolve("ca.pem"), old.replaceAll("(?m)^", "#") + TestSigstore.pem(kept));

        assertThat(List.of(Pem.certificates(file), Pem.authorities(file), Pem.bundle(file)))
                .containsOnly(List.of(kept));
    }

    @Test
    void aFileWithTwoTrustedRootsIsAnError() throws Exception {
        Path file = Files.writeString(
                temp.resolve("roots.jsonl"), new TestSigstore().root() + "\n" + new TestSigstore().root() + "\n");

        assertThatThrownBy(() -> signers("trusted_root = '" + file + "'", "identity = 'a'", "issuer = 'b'"))
                .hasMessageContaining("is not one JSON document");
    }

    @Test
    void everyTruncationAndAnAmbiguousBundleAreRefused() throws Exception {
        String bundle = new TestSigner().tree(STATEMENT).toString();
        List<String> broken = new ArrayList<>(List.of(
                bundle + "{}",
                "{\"dsseEnvelope\":{}," + bundle.substring(1),
                "[".repeat(5_000),
                "{\"a\":[" + "0,".repeat(300_000) + "0]," + bundle.substring(1)));
        IntStream.range(0, bundle.length()).forEach(length -> broken.add(bundle.substring(0, length)));
        for (String text : broken) {
            assertThatThrownBy(() -> Envelope.ofBundle(text.getBytes(UTF_8))).isInstanceOf(SignatureInvalid.class);
        }
    }

    private static Envelope certified(TestSigner signer, X509Certificate... chain) throws Exception {
        ObjectNode bundle = signer.tree(STATEMENT);
        ArrayNode certificates = bundle.putObject("verificationMaterial")
                .putObject("x509CertificateChain")
                .putArray("certificates");
        for (X509Certificate certificate : chain) {
            certificates.addObject().put("rawBytes", TestSigner.base64(certificate.getEncoded()));
        }
        return envelope(bundle);
    }

    @Test
    void aCertificateMustBeValidForCodeSigningAndLeadToTheAuthority() throws Exception {
        TestAuthority root = new TestAuthority("root", Optional.empty());
        TestAuthority team = new TestAuthority("team", Optional.of(root));
        TestAuthority impostor = new TestAuthority("root", Optional.empty());
        Signers signers = signers("ca = '" + root.write(temp.resolve("ca.pem")) + "'", "identity = 'release@*'");
        TestSigner signer = new TestSigner();
        X509Certificate good = team.issue(signer, RELEASE);
        Instant now = Instant.now().minusSeconds(5);
        X509Certificate expired = TestAuthority.sign(
                root.draft(signer, RELEASE, now.minusSeconds(700), KeyPurposeId.id_kp_codeSigning), root.signer);
        X509Certificate server =
                TestAuthority.sign(root.draft(signer, RELEASE, now, KeyPurposeId.id_kp_serverAuth), root.signer);

        assertThat(signers.verify(certified(signer, good, team.certificate), Instant.now()))
                .startsWith(RELEASE);
        assertRefused(signers, certified(signer, good), "no valid chain");
        assertRefused(
                signers, certified(signer, impostor.issue(signer, RELEASE), impostor.certificate), "no valid chain");
        assertRefused(
                signers, certified(new TestSigner(), good, team.certificate), "does not match its own certificate");
        assertRefused(signers, certified(signer, root.issue(signer, "intern@team.test")), "it is by intern@team.test");
        assertRefused(signers, certified(signer, expired), "is valid only from");
        assertRefused(signers, certified(signer, server), "not for code signing");
        assertRefused(signers, envelope(signer.tree(STATEMENT)), "it has no certificate");
    }

    private Signers keyless(TestSigstore sigstore, String issuer) throws Exception {
        return signers(
                "trusted_root = '" + sigstore.writeRoot(temp.resolve("root.json")) + "'",
                "identity = '" + RELEASE + "'",
                "issuer = '" + issuer + "'");
    }

    @Test
    void aKeylessBundleNeedsItsIdentityItsIssuerAndATimelyLogEntry() throws Exception {
        TestSigstore sigstore = new TestSigstore();
        Signers signers = keyless(sigstore, TestSigstore.ISSUER);
        ObjectNode good = sigstore.bundle(STATEMENT, RELEASE);
        ObjectNode timeless = good.deepCopy();
        ((ObjectNode) timeless.at("/verificationMaterial/tlogEntries/0")).remove("inclusionPromise");
        ObjectNode changed = good.deepCopy();
        changed.withObjectProperty("dsseEnvelope")
                .put(
                        "payload",
                        TestSigner.base64(
                                TestSigner.statement(IMAGE, "other").toString().getBytes(UTF_8)));

        assertThat(signers.verify(envelope(good), Instant.now())).isEqualTo(RELEASE + " (" + TestSigstore.ISSUER + ")");
        assertRefused(signers, envelope(sigstore.bundle(STATEMENT, "intern@team.test")), "it is by intern@team.test");
        assertRefused(keyless(sigstore, "https://other.test"), envelope(good), "another issuer");
        assertRefused(
                signers, envelope(new TestSigstore().bundle(STATEMENT, RELEASE)), "not a valid keyless signature");
        assertRefused(signers, envelope(changed), "does not match its own certificate");
        ObjectNode borrowed = sigstore.bundle(STATEMENT, RELEASE);
        borrowed.withObjectProperty("verificationMaterial")
                .set("tlogEntries", good.at("/verificationMaterial/tlogEntries"));
        assertRefused(signers, envelope(borrowed), "for another signature");
        assertRefused(
                signers,
                envelope(sigstore.bundle(STATEMENT, RELEASE, Instant.now())),
                "when its certificate was not valid");
        assertRefused(signers, envelope(timeless), "No timestamp");
    }

    @Test
    void aKeylessCertificateMustBeValidAtEverySignedTime() throws Exception {
        TestSigstore sigstore = new TestSigstore();
        Signers signers = keyless(sigstore, TestSigstore.ISSUER);
        Instant timely = sigstore.issued.plusSeconds(1);
        Instant late = sigstore.issued.plusSeconds(3600);
        ObjectNode logged = sigstore.bundle(STATEMENT, RELEASE);
        ObjectNode timeless = logged.deepCopy();
        timeless.withObject("/verificationMaterial/tlogEntries/0").remove("inclusionPromise");
        ObjectNode stamped = sigstore.stamped(timeless, timely);

        for (ObjectNode good :
                List.of(stamped, sigstore.stamped(logged, timely), new TestSigstore().stamped(logged, late))) {
            assertThat(signers.verify(envelope(good), Instant.now())).startsWith(RELEASE);
        }
        for (ObjectNode bad : List.of(
                sigstore.stamped(logged, late),
                sigstore.stamped(stamped, late),
                sigstore.stamped(sigstore.bundle(STATEMENT, RELEASE, late), timely))) {
            assertRefused(signers, envelope(bad), "when its certificate was not valid");
        }
        assertRefused(signers, envelope(new TestSigstore().stamped(timeless, timely)), "nothing proves");
    }

    @Test
    void aKeylessLayerNeedsTheLogsPromiseForThisSignature() throws Exception {
        TestSigstore sigstore = new TestSigstore();
        Signers signers = keyless(sigstore, TestSigstore.ISSUER);
        String key = "dev.sigstore.cosign/bundle";
        ObjectNode good = sigstore.annotations(PAYLOAD, RELEASE);
        ObjectNode late = sigstore.annotations(PAYLOAD, RELEASE, Instant.now());
        String backdated = late.path(key)
                .asText()
                .replaceFirst(
                        "(integratedTime\":)\\d+",
                        "$1" + sigstore.issued.plusSeconds(1).getEpochSecond());

        assertThat(signers.verify(Envelope.ofLayer(PAYLOAD, good), Instant.now()))
                .startsWith(RELEASE);
        assertRefused(signers, Envelope.ofLayer(new byte[1], good), "does not match its own certificate");
        assertRefused(signers, Envelope.ofLayer(PAYLOAD, late), "when its certificate was not valid");
        assertRefused(signers, Envelope.ofLayer(PAYLOAD, late.deepCopy().put(key, backdated)), "has not signed");
        assertRefused(
                signers, Envelope.ofLayer(PAYLOAD, late.deepCopy().set(key, good.get(key))), "for another signature");
        assertRefused(signers, Envelope.ofLayer(PAYLOAD, good.deepCopy().put(key, "")), "no entry");
        assertRefused(
                signers,
                Envelope.ofLayer(PAYLOAD, new TestSigstore().annotations(PAYLOAD, RELEASE)),
                "not a valid keyless signature");
    }
}
