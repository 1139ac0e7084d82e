package ringpull.core.signature;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.core.signature.TestSigner.JSON;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.SecureRandom;
import java.security.cert.X509Certificate;
import java.security.spec.ECGenParameterSpec;
import java.security.spec.NamedParameterSpec;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.Date;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.stream.LongStream;
import org.assertj.core.api.SoftAssertions;
import org.bouncycastle.asn1.ASN1ObjectIdentifier;
import org.bouncycastle.asn1.DERNull;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.GeneralSubtree;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.asn1.x509.NameConstraints;
import org.bouncycastle.asn1.x509.SubjectPublicKeyInfo;
import org.bouncycastle.cert.X509v3CertificateBuilder;
import org.bouncycastle.cert.jcajce.JcaX509CertificateConverter;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import ringpull.BesideOthers;
import ringpull.LongRun;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.config.TestConfig;
import ringpull.demo.Programs;
import ringpull.e2e.NeedsPrograms;
import ringpull.inprocess.BlobRegistry;

/**
 * Compares verdicts with those of the real cosign 2 and 3. All variants for one set of trusted keys are attached to one image, and
 * cosign prints those that it accepts, so a few runs decide hundreds of signatures. {@code RINGPULL_TEST_SCALE} is the number of
 * seeds, and {@code -Dringpull.seed} is the first.
 */
@NeedsPrograms({"cosign2", "cosign3"})
@BesideOthers
class CosignAgreementTest {
    private static final Repository REPOSITORY = new Repository("registry.test", "app");
    private static final String RELEASE = "release@team.test";
    private static final String IDENTITY = "--certificate-identity=" + RELEASE;
    private static final String NO_LOG = "--insecure-ignore-tlog";

    /** The manual lists each intended difference. */
    private enum Expected {
        SAME,
        BOTH_ACCEPT,
        ONLY_RINGPULL_ACCEPTS,
        ONLY_COSIGN_ACCEPTS,
        /** What cosign does depends on its version and on the format. */
        RINGPULL_REFUSES
    }

    /** A layer's payload with its annotations, or a bundle. */
    private record Variant(String name, Expected expected, String content, ObjectNode annotations) {}

    private enum Trait {
        EXPIRED,
        EXPIRED_RECENTLY,
        NOT_YET_VALID,
        FOR_SERVERS,
        FOR_ANY_PURPOSE,
        FOR_CODE,
        FOR_ENCRYPTION,
        NO_CA,
        NO_INTERMEDIATES,
        ONLY_THIS_DOMAIN,
        ONLY_ANOTHER_DOMAIN,
        EXCLUDES_THIS_DOMAIN,
        UNKNOWN_EXTENSION,
        SHA1,
        FORGED,
        ANOTHER_NAME
    }

    @TempDir
    Path temp;

    private final Instant now = Instant.now();
    private final SoftAssertions softly = new SoftAssertions();
    private final List<Variant> layers = new ArrayList<>();
    private final List<Variant> bundles = new ArrayList<>();
    private final Map<Variant, String> refusals = new HashMap<>();
    private BlobRegistry registry;
    private SecureRandom random;
    private Digest image;

    static LongStream seeds() {
        double scale = Double.parseDouble(System.getenv().getOrDefault("RINGPULL_TEST_SCALE", "1"));
        return LongStream.iterate(Long.getLong("ringpull.seed", 1), seed -> seed + 1)
                .limit((long) Math.ceil(scale));
    }

    @BeforeEach
    void openRegistry() throws Exception {
        registry = new BlobRegistry() {
            @Override
            protected void answer(HttpExchange exchange) throws IOException {
                // On a reused connection, each response would wait for a delayed acknowledgement.
                exchange.getResponseHeaders().set("Connection", "close");
                super.answer(exchange);
            }
        };
        random = SecureRandom.getInstance("SHA1PRNG");
        image = registry.add(manifest(List.of()));
    }

    @AfterEach
    void closeRegistry() {
        registry.close();
        softly.assertAll();
    }

    @ParameterizedTest(name = "seed {0}")
    @MethodSource("seeds")
    void keys(long seed) throws Exception {
        random.setSeed(seed);
        Path unused = new TestSigstore().writeRoot(temp.resolve("root.json")); // cosign would otherwise download one
        for (String kind : List.of("secp256r1", "secp384r1", "secp521r1", "RSA", "Ed25519")) {
            layers.clear();
            bundles.clear();
            refusals.clear();
            KeyPair keys = keys(kind);
            int bits = kind.equals("Ed25519") ? 256 : List.of(256, 384, 512).get(random.nextInt(3));
            String algorithm =
                    kind.equals("Ed25519") ? kind : "SHA" + bits + (kind.equals("RSA") ? "withRSA" : "withECDSA");
            TestSigner signer = new TestSigner(keys, algorithm, random);
            TestSigner commented = signer();
            TestSigner indented = signer();
            byte[] encoded = keys.getPublic().getEncoded();
            Path file = Files.writeString(
                    temp.resolve("keys.pub"),
                    commented.publicKey().replaceAll("(?m)^", "#")
                            + indented.publicKey().indent(2)
                            + (kind.equals("RSA")
                                    ? TestSigner.pem(
                                            "RSA PUBLIC KEY",
                                            SubjectPublicKeyInfo.getInstance(encoded)
                                                    .getPublicKeyData()
                                                    .getBytes())
                                    : signer.publicKey()));

            add("valid", Expected.BOTH_ACCEPT, signer, signature -> signature);
            add("commented key", Expected.SAME, commented, signature -> signature);
            add("indented key", Expected.SAME, indented, signature -> signature);
            add("appended byte", Expected.SAME, signer, signature -> Arrays.copyOf(signature, signature.length + 1));
            add(
                    "truncated",
                    Expected.SAME,
                    signer,
                    signature -> Arrays.copyOf(signature, random.nextInt(1, signature.length)));
            add("zeros", Expected.SAME, signer, signature -> new byte[signature.length]);
            for (int i = 0; i < 2; i++) {
                boolean inHeader = i % 2 == 0;
                add("flipped bit " + i, Expected.SAME, signer, signature -> {
                    signature[random.nextInt(inHeader ? 6 : signature.length)] ^= (byte) (1 << random.nextInt(8));
                    return signature;
                });
            }
            if (kind.startsWith("secp")) {
                add(
                        "P1363",
                        Expected.BOTH_ACCEPT,
                        new TestSigner(keys, algorithm + "inP1363Format", random),
                        signature -> signature);
            }
            if (!kind.equals("Ed25519")) {
                add(
                        "SHA-1",
                        Expected.SAME,
                        new TestSigner(keys, algorithm.replace("SHA" + bits, "SHA1"), random),
                        signature -> signature);
                add(
                        "another hash",
                        Expected.ONLY_RINGPULL_ACCEPTS,
                        new TestSigner(
                                keys, algorithm.replace("SHA" + bits, bits == 512 ? "SHA256" : "SHA512"), random),
                        signature -> signature);
            }
            addOtherContent(signer);

            Signers signers = signers("keys = ['" + file + "']");
            String[] options = {
                "--key=" + file, "--signature-digest-algorithm=sha" + bits, "--trusted-root=" + unused, NO_LOG
            };
            compareLayers(kind + " " + algorithm, signers, options);
            compareBundles(kind + " " + algorithm, signers, options);
        }
    }

    private void add(String name, Expected expected, TestSigner signer, UnaryOperator<byte[]> damage) throws Exception {
        String payload = payload(name);
        layers.add(new Variant(
                name,
                expected,
                payload,
                JSON.createObjectNode()
                        .put(
                                "dev.cosignproject.cosign/signature",
                                TestSigner.base64(damage.apply(signer.sign(payload.getBytes(UTF_8)))))));
        addBundle(name, expected, signer.tree(statement(name)), bundle -> {
            ObjectNode signature = bundle.withObject("/dsseEnvelope/signatures/0");
            signature.put(
                    "sig",
                    TestSigner.base64(damage.apply(
                            Base64.getDecoder().decode(signature.path("sig").asText()))));
        });
    }

    private void addOtherContent(TestSigner signer) throws Exception {
        String other = Digest.of(new byte[1]).hex();
        addLayer(
                "another digest",
                Expected.SAME,
                signer,
                payload("another digest").replace(image.hex(), other));
        addLayer(
                "another repository",
                Expected.ONLY_COSIGN_ACCEPTS,
                signer,
                payload("another repository").replace("/app", "/other"));
        layers.add(new Variant(
                "changed",
                Expected.SAME,
                payload("changed"),
                signer.annotations(payload("original").getBytes(UTF_8))));

        ObjectNode foreign = statement("another digest");
        foreign.withObject("/subject/0/digest").put("sha256", other);
        addBundle("another digest", Expected.SAME, signer.tree(foreign), _ -> {});
        ObjectNode second = statement("second subject");
        second.withArray("subject").add(second.at("/subject/0").deepCopy());
        second.withObject("/subject/0/digest").put("sha256", other);
        addBundle("second subject", Expected.BOTH_ACCEPT, signer.tree(second), _ -> {});
        addBundle(
                "attestation",
                Expected.ONLY_COSIGN_ACCEPTS,
                signer.tree(statement("attestation").put("predicateType", "https://spdx.dev/Document")),
                _ -> {});
        String changed = TestSigner.base64(statement("changed").toString().getBytes(UTF_8));
        Map<String, Consumer<ObjectNode>> changes = new LinkedHashMap<>();
        changes.put("changed", bundle -> bundle.withObject("/dsseEnvelope").put("payload", changed));
        changes.put("payload type", bundle -> bundle.withObject("/dsseEnvelope").put("payloadType", "text/plain"));
        changes.put(
                "no signature",
                bundle -> bundle.withArray("/dsseEnvelope/signatures").removeAll());
        changes.put("no material", bundle -> bundle.putObject("verificationMaterial"));
        changes.put("future version", bundle -> bundle.put("mediaType", TestSigner.BUNDLE_TYPE.replace("0.3", "9.9")));
        for (Map.Entry<String, Consumer<ObjectNode>> change : changes.entrySet()) {
            addBundle(change.getKey(), Expected.SAME, signer.tree(statement(change.getKey())), change.getValue());
        }
    }

    @ParameterizedTest(name = "seed {0}")
    @LongRun
    @MethodSource("seeds")
    void certificateChains(long seed) throws Exception {
        random.setSeed(seed);
        List<X509Certificate> roots = new ArrayList<>();
        Set<Trait> none = Set.of();
        roots.add(addChain(List.of(none, none)));
        roots.add(addChain(List.of(none, none, none)));
        for (Trait trait : Trait.values()) {
            Set<Trait> one = Set.of(trait);
            for (List<Set<Trait>> chain : List.of(
                    List.of(one, none), List.of(none, one), List.of(one, none, none), List.of(none, one, none))) {
                roots.add(addChain(chain));
            }
        }
        for (int i = 0; i < 6; i++) {
            List<Set<Trait>> chain = new ArrayList<>();
            for (int length = random.nextInt(2, 5); chain.size() < length; ) {
                chain.add(random.nextBoolean() ? none : EnumSet.copyOf(List.of(trait(), trait())));
            }
            roots.add(addChain(chain));
        }
        StringBuilder pem = new StringBuilder();
        ObjectNode root = new TestSigstore().root();
        JsonNode template = root.withArray("certificateAuthorities").remove(0);
        for (X509Certificate certificate : roots) {
            pem.append(TestSigstore.pem(certificate));
            ObjectNode authority = template.deepCopy();
            authority
                    .withObject("/certChain/certificates/0")
                    .put("rawBytes", TestSigner.base64(certificate.getEncoded()));
            root.withArray("certificateAuthorities").add(authority);
        }
        Path ca = Files.writeString(temp.resolve("ca.pem"), pem);
        Path json = Files.writeString(temp.resolve("root.json"), root.toString());

        Signers signers = signers("ca = '" + ca + "'", "identity = '" + RELEASE + "'");
        String anyIssuer = "--certificate-oidc-issuer-regexp=.*";
        compareLayers("ca", signers, "--ca-roots=" + ca, IDENTITY, anyIssuer, NO_LOG, "--insecure-ignore-sct");
        compareBundles("ca", signers, "--trusted-root=" + json, IDENTITY, anyIssuer, NO_LOG, "--insecure-ignore-sct");
    }

    private Trait trait() {
        return Trait.values()[random.nextInt(Trait.values().length)];
    }

    /** Adds signatures with a new chain, and returns its root. The traits are listed from the root to the signer. */
    private X509Certificate addChain(List<Set<Trait>> traits) throws Exception {
        String name = layers.size() + " " + traits;
        List<X509Certificate> chain = new ArrayList<>();
        TestSigner signer = signer();
        X500Name subject = new X500Name("CN=" + layers.size() + "-0");
        for (int i = 0; i < traits.size(); i++) {
            TestSigner issuer = signer;
            X500Name issuerName = subject;
            signer = i == 0 ? signer : signer();
            subject = new X500Name("CN=" + layers.size() + "-" + i);
            chain.addFirst(certificate(issuer, issuerName, signer, subject, traits.get(i), i == traits.size() - 1));
        }
        boolean isStricter = traits.getLast().contains(Trait.FOR_ENCRYPTION)
                || traits.stream()
                        .anyMatch(one -> one.contains(Trait.EXPIRED_RECENTLY) && !one.contains(Trait.NOT_YET_VALID));
        Expected expected = isStricter
                ? Expected.RINGPULL_REFUSES
                : traits.stream().allMatch(Set::isEmpty) ? Expected.BOTH_ACCEPT : Expected.SAME;

        if (traits.equals(List.of(Set.of(), Set.of(Trait.FOR_ENCRYPTION)))) {
            expected = Expected.ONLY_COSIGN_ACCEPTS;
        }

        StringBuilder above = new StringBuilder();
        for (X509Certificate certificate : chain.subList(1, chain.size())) {
            above.append(TestSigstore.pem(certificate));
        }
        addLayer(name, expected, signer, payload(name))
                .put("dev.sigstore.cosign/certificate", TestSigstore.pem(chain.getFirst()))
                .put("dev.sigstore.cosign/chain", above.toString());
        if (chain.size() == 2) { // a bundle of cosign 3 has no intermediates
            String leaf = TestSigner.base64(chain.getFirst().getEncoded());
            addBundle(
                    name,
                    expected,
                    signer.tree(statement(name)),
                    bundle -> bundle.putObject("verificationMaterial")
                            .putObject("certificate")
                            .put("rawBytes", leaf));
        }
        return chain.getLast();
    }

    private X509Certificate certificate(
            TestSigner issuer, X500Name issuerName, TestSigner owner, X500Name name, Set<Trait> traits, boolean isLeaf)
            throws Exception {
        boolean isFuture = traits.contains(Trait.NOT_YET_VALID);
        int from = isFuture ? 1 : isLeaf && !traits.contains(Trait.EXPIRED) ? -5 : -20;
        int to = isFuture
                ? 20
                : traits.contains(Trait.EXPIRED) ? -10 : traits.contains(Trait.EXPIRED_RECENTLY) ? -1 : 20;
        X509v3CertificateBuilder builder = new JcaX509v3CertificateBuilder(
                        issuerName,
                        BigInteger.ONE,
                        Date.from(now.plus(Duration.ofDays(from))),
                        Date.from(now.plus(Duration.ofDays(to))),
                        name,
                        owner.keys.getPublic())
                .addExtension(
                        Extension.keyUsage,
                        true,
                        new KeyUsage(
                                traits.contains(Trait.FOR_ENCRYPTION)
                                        ? KeyUsage.keyAgreement
                                        : isLeaf ? KeyUsage.digitalSignature : KeyUsage.keyCertSign))
                .addExtension(
                        Extension.basicConstraints,
                        true,
                        isLeaf || traits.contains(Trait.NO_CA)
                                ? new BasicConstraints(false)
                                : traits.contains(Trait.NO_INTERMEDIATES)
                                        ? new BasicConstraints(0)
                                        : new BasicConstraints(true));
        if (isLeaf) {
            builder.addExtension(
                    Extension.subjectAlternativeName,
                    false,
                    new GeneralNames(new GeneralName(
                            GeneralName.rfc822Name,
                            traits.contains(Trait.ANOTHER_NAME) ? "intern@team.test" : RELEASE)));
        }
        for (Trait trait :
                EnumSet.allOf(Trait.class).stream().filter(traits::contains).toList()) {
            switch (trait) {
                case FOR_SERVERS, FOR_ANY_PURPOSE, FOR_CODE -> {
                    if (!builder.hasExtension(Extension.extendedKeyUsage)) {
                        builder.addExtension(
                                Extension.extendedKeyUsage,
                                false,
                                new ExtendedKeyUsage(
                                        trait == Trait.FOR_SERVERS
                                                ? KeyPurposeId.id_kp_serverAuth
                                                : trait == Trait.FOR_CODE
                                                        ? KeyPurposeId.id_kp_codeSigning
                                                        : KeyPurposeId.anyExtendedKeyUsage));
                    }
                }
                case ONLY_THIS_DOMAIN, ONLY_ANOTHER_DOMAIN, EXCLUDES_THIS_DOMAIN -> {
                    GeneralSubtree[] domain = {
                        new GeneralSubtree(new GeneralName(
                                GeneralName.rfc822Name,
                                trait == Trait.ONLY_ANOTHER_DOMAIN ? "other.test" : "team.test"))
                    };
                    if (!isLeaf && !builder.hasExtension(Extension.nameConstraints)) {
                        builder.addExtension(
                                Extension.nameConstraints,
                                true,
                                trait == Trait.EXCLUDES_THIS_DOMAIN
                                        ? new NameConstraints(null, domain)
                                        : new NameConstraints(domain, null));
                    }
                }
                case UNKNOWN_EXTENSION ->
                    builder.addExtension(new ASN1ObjectIdentifier("1.2.3.4"), true, DERNull.INSTANCE);
                default -> {}
            }
        }
        return new JcaX509CertificateConverter()
                .getCertificate(builder.build(
                        new JcaContentSignerBuilder(traits.contains(Trait.SHA1) ? "SHA1withECDSA" : "SHA256withECDSA")
                                .setSecureRandom(random)
                                .build((traits.contains(Trait.FORGED) ? signer() : issuer).keys.getPrivate())));
    }

    @ParameterizedTest(name = "seed {0}")
    @MethodSource("seeds")
    void keylessSignatures(long seed) throws Exception {
        random.setSeed(seed);
        ObjectNode all = JSON.createObjectNode();
        List<String> lists = List.of("tlogs", "ctlogs", "certificateAuthorities");
        List<String> names =
                new ArrayList<>(List.of("valid", "own origin", "no URL", "late", "another identity", "for servers"));
        for (String list : lists) {
            List.of("ended before", "ended between", "ended after", "began after", "missing")
                    .forEach(fault -> names.add(list + " " + fault));
        }
        for (String name : names) {
            TestSigstore sigstore = new TestSigstore(random);
            sigstore.origin = name.equals("own origin") ? "rekor_0:3000" : sigstore.origin;
            sigstore.purpose = name.equals("for servers") ? KeyPurposeId.id_kp_serverAuth : sigstore.purpose;
            Instant logged = sigstore.issued.plusSeconds(
                    name.equals("late") ? random.nextInt(601, 9_000) : random.nextInt(20, 600));
            ObjectNode root = sigstore.root();
            if (name.equals("no URL")) {
                root.withObject("/tlogs/0").remove("baseUrl");
            }
            String[] words = name.split(" ", 2);
            if (lists.contains(words[0])) {
                ObjectNode period = (ObjectNode) root.path(words[0]).findValue("validFor");
                switch (words[1]) {
                    case "ended before" ->
                        period.put("end", sigstore.issued.minusSeconds(10).toString());
                    case "ended between" ->
                        period.put("end", sigstore.issued.plusSeconds(10).toString());
                    case "ended after" ->
                        period.put("end", logged.plusSeconds(10).toString());
                    case "began after" ->
                        period.put("start", logged.plusSeconds(10).toString());
                    default -> root.putArray(words[0]);
                }
            }
            all.set("mediaType", root.get("mediaType"));
            lists.forEach(list -> all.withArray(list).addAll(root.withArray(list)));

            Expected expected = name.matches("valid|own origin|no URL|.* ended after")
                    ? Expected.BOTH_ACCEPT
                    : name.equals("certificateAuthorities ended between") ? Expected.RINGPULL_REFUSES : Expected.SAME;
            String email = name.equals("another identity") ? "intern@team.test" : RELEASE;
            layers.add(new Variant(
                    name,
                    expected,
                    payload(name),
                    sigstore.annotations(payload(name).getBytes(UTF_8), email, logged)));
            addBundle(name, expected, sigstore.bundle(statement(name), email, logged), _ -> {});
            if (name.equals("valid") || name.equals("own origin")) {
                addDamagedEntries(name, sigstore);
            }
        }
        Path file = Files.writeString(temp.resolve("root.json"), all.toString());

        Signers signers = signers(
                "trusted_root = '" + file + "'",
                "identity = '" + RELEASE + "'",
                "issuer = '" + TestSigstore.ISSUER + "'");
        String[] options = {
            "--trusted-root=" + file,
            IDENTITY,
            "--certificate-oidc-issuer=" + TestSigstore.ISSUER,
            "--rekor-url=" + registry.url()
        };
        compareLayers("keyless", signers, options);
        compareBundles("keyless", signers, options);
    }

    /** Replaces each part of a log entry with that of another signature, or removes it. */
    private void addDamagedEntries(String prefix, TestSigstore sigstore) throws Exception {
        String entry = "/verificationMaterial/tlogEntries/0";
        JsonNode other = sigstore.bundle(statement("other"), RELEASE, sigstore.issued.plusSeconds(2))
                .at(entry);
        for (String part : List.of(
                "/integratedTime",
                "/canonicalizedBody",
                "/inclusionPromise",
                "/inclusionProof",
                "/inclusionProof/rootHash",
                "/inclusionProof/checkpoint")) {
            int slash = part.lastIndexOf('/');
            for (boolean isRemoved : List.of(false, true)) {
                String name = prefix + (isRemoved ? " without " : " with another ") + part;
                addBundle(name, Expected.SAME, sigstore.bundle(statement(name), RELEASE), bundle -> {
                    ObjectNode parent = bundle.withObject(entry + part.substring(0, slash));
                    parent.remove(part.substring(slash + 1));
                    if (!isRemoved) {
                        parent.set(part.substring(slash + 1), other.at(part));
                    }
                });
            }
        }
        String name = prefix + " with a forged checkpoint";
        addBundle(name, Expected.SAME, sigstore.bundle(statement(name), RELEASE), bundle -> {
            ObjectNode checkpoint = bundle.withObject(entry + "/inclusionProof/checkpoint");
            checkpoint.put("envelope", checkpoint.path("envelope").asText().replace(" - 1\n", " - 2\n"));
        });
    }

    private KeyPair keys(String kind) throws Exception {
        KeyPairGenerator generator = KeyPairGenerator.getInstance(kind.startsWith("secp") ? "EC" : kind);
        switch (kind) {
            case "RSA" -> generator.initialize(2048, random);
            case "Ed25519" -> generator.initialize(NamedParameterSpec.ED25519, random);
            default -> generator.initialize(new ECGenParameterSpec(kind), random);
        }
        return generator.generateKeyPair();
    }

    private TestSigner signer() throws Exception {
        return new TestSigner(random);
    }

    private static Signers signers(String... lines) throws IOException {
        return new Signers(TestConfig.of("[[policy]]", "images = ['*']", String.join("\n", lines))
                .policies()
                .getFirst());
    }

    private String payload(String name) {
        return new String(TestSigner.payload(REPOSITORY.toString(), image), UTF_8)
                .replace("null", "{\"variant\":\"" + name + "\"}");
    }

    private ObjectNode statement(String name) {
        ObjectNode statement = TestSigner.statement(image, TestSigner.COSIGN);
        statement.withObject("/subject/0/annotations").put("variant", name);
        statement.putObject("predicate");
        return statement;
    }

    /** Returns the layer's annotations. */
    private ObjectNode addLayer(String name, Expected expected, TestSigner signer, String payload) throws Exception {
        layers.add(new Variant(name, expected, payload, signer.annotations(payload.getBytes(UTF_8))));
        return layers.getLast().annotations;
    }

    private void addBundle(String name, Expected expected, ObjectNode bundle, Consumer<ObjectNode> change) {
        change.accept(bundle);
        bundles.add(new Variant(name, expected, bundle.toString(), JSON.createObjectNode()));
    }

    private ObjectNode upload(String type, byte[] content) {
        return JSON.createObjectNode()
                .put("mediaType", type)
                .put("digest", registry.add(content).toString())
                .put("size", content.length);
    }

    private byte[] manifest(List<ObjectNode> descriptors) {
        ObjectNode manifest =
                JSON.createObjectNode().put("schemaVersion", 2).put("mediaType", BlobRegistry.MANIFEST_TYPE);
        manifest.set("config", upload("application/vnd.oci.image.config.v1+json", "{}".getBytes(UTF_8)));
        manifest.putArray("layers").addAll(descriptors);
        return manifest.toString().getBytes(UTF_8);
    }

    private void compareLayers(String what, Signers signers, String... options) throws Exception {
        registry.tag(
                "sha256-" + image.hex() + ".sig",
                manifest(layers.stream()
                        .<ObjectNode>map(layer -> upload(TestSigner.LAYER_TYPE, layer.content.getBytes(UTF_8))
                                .set("annotations", layer.annotations))
                        .toList()));
        for (String cosign : List.of("cosign2", "cosign3")) {
            compare(what, signers, cosign, false, options);
        }
    }

    private void compareBundles(String what, Signers signers, String... options) throws Exception {
        ObjectNode index = JSON.createObjectNode()
                .put("schemaVersion", 2)
                .put("mediaType", "application/vnd.oci.image.index.v1+json");
        ArrayNode manifests = index.putArray("manifests");
        for (Variant bundle : bundles) {
            manifests.add(upload(
                    BlobRegistry.MANIFEST_TYPE,
                    manifest(List.of(upload(TestSigner.BUNDLE_TYPE, bundle.content.getBytes(UTF_8))))));
        }
        registry.tag("sha256-" + image.hex(), index.toString().getBytes(UTF_8));
        compare(what, signers, "cosign3", true, options);
    }

    private void compare(String what, Signers signers, String cosign, boolean areBundles, String... options)
            throws Exception {
        // The proxy keeps any other request on loopback, where it fails.
        List<String> command = new ArrayList<>(List.of(
                "env",
                "-i",
                "HOME=" + temp,
                "HTTPS_PROXY=" + registry.url(),
                "TUF_MIRROR=" + registry.url(),
                Programs.find(cosign).orElseThrow().toString(),
                "verify",
                "--allow-http-registry",
                "--new-bundle-format=" + areBundles));
        command.addAll(List.of(options));
        command.add(registry.url().getAuthority() + "/app@" + image);
        Programs.Outcome outcome = Programs.run(temp.resolve("log"), Duration.ofMinutes(2), command);
        assertThat(outcome.exit())
                .as("%s, %s: %s", what, command, outcome.output())
                .isZero();
        List<String> accepted = JSON.readTree(
                        outcome.output().substring(outcome.output().indexOf("[{")))
                .findValuesAsText("variant");

        for (Variant variant : areBundles ? bundles : layers) {
            String refusal = refusals.computeIfAbsent(variant, _ -> refusal(signers, variant, areBundles));
            boolean theirs = accepted.contains(variant.name);
            boolean ours = refusal.isEmpty();
            softly.assertThat(
                            switch (variant.expected) {
                                case SAME -> ours == theirs;
                                case BOTH_ACCEPT -> ours && theirs;
                                case ONLY_RINGPULL_ACCEPTS -> ours && !theirs;
                                case ONLY_COSIGN_ACCEPTS -> !ours && theirs;
                                case RINGPULL_REFUSES -> !ours;
                            })
                    .withFailMessage(
                            "%s, %s '%s': expected %s, but %s %s it and Ringpull %s",
                            what,
                            areBundles ? "bundle" : "layer",
                            variant.name,
                            variant.expected,
                            cosign,
                            theirs ? "accepts" : "refuses",
                            ours ? "accepts it" : "refuses it: " + refusal)
                    .isTrue();
        }
    }

    /** Empty if the signature is accepted. */
    private String refusal(Signers signers, Variant variant, boolean isBundle) {
        byte[] content = variant.content.getBytes(UTF_8);
        try {
            Envelope envelope = isBundle ? Envelope.ofBundle(content) : Envelope.ofLayer(content, variant.annotations);
            signers.verify(envelope, now);
            SignedPayloads.checkImage(envelope, REPOSITORY, image, List.of());
            return "";
        } catch (SignatureInvalid e) {
            return e.toString();
        }
    }
}
