package ringpull.core.signature;

import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECPublicKey;
import java.security.interfaces.RSAPublicKey;
import java.security.spec.AlgorithmParameterSpec;
import java.security.spec.EdDSAParameterSpec;
import java.security.spec.MGF1ParameterSpec;
import java.security.spec.PSSParameterSpec;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.bouncycastle.asn1.x509.SubjectPublicKeyInfo;
import org.jspecify.annotations.Nullable;
import ringpull.core.config.Policy;
import ringpull.core.config.PolicyPattern;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.core.tls.Pem;

/** The keys, authorities and identities of one policy, as its files were when they were loaded. Immutable. */
public final class Signers {
    private static final List<Integer> HASH_BITS = List.of(256, 384, 512);
    private static final int RSA_BITS_MIN = 2048;

    /** The object identifiers of P-256, P-384 and P-521. */
    private static final Set<String> CURVES = Set.of("1.2.840.10045.3.1.7", "1.3.132.0.34", "1.3.132.0.35");

    /** The types of alternative names that are text: email address, DNS name and URI. */
    private static final Set<Object> TEXT_NAMES = Set.of(1, 2, 6);

    private final Policy policy;
    private final Map<PublicKey, Path> keys = new LinkedHashMap<>();
    private final List<X509Certificate> authorities;
    private final Optional<Keyless> keyless;

    /** @throws IOException naming the file that cannot be used */
    public Signers(Policy policy) throws IOException {
        this.policy = policy;
        for (Path file : policy.keys()) {
            Pem.publicKeys(file).forEach(key -> keys.put(key, file));
        }
        authorities = policy.ca().isPresent() ? Pem.authorities(policy.ca().get()) : List.of();
        keyless = policy.trustedRoot().isPresent() ? Optional.of(new Keyless(policy)) : Optional.empty();
        if (keys.isEmpty() && authorities.isEmpty() && keyless.isEmpty()) {
            throw new IOException("every key in " + policy.keys().getFirst() + " is commented out");
        }
    }

    /** Describes the keys that can verify no signature. The others remain in use. */
    public List<Problem> problems() {
        return keys.entrySet().stream()
                .filter(key -> !isSupported(key.getKey()))
                .map(key -> new Problem(
                        ProblemType.UNSUPPORTED_KEY,
                        String.valueOf(key.getValue()),
                        key.getValue()
                                + " has a key that verifies no signature: replace it with P-256, P-384, P-521,"
                                + " Ed25519, or RSA of at least "
                                + RSA_BITS_MIN + " bits"))
                .toList();
    }

    private static boolean isSupported(PublicKey key) {
        return switch (key) {
            case ECPublicKey _ ->
                CURVES.contains(String.valueOf(SubjectPublicKeyInfo.getInstance(key.getEncoded())
                        .getAlgorithm()
                        .getParameters()));
            case RSAPublicKey rsa -> rsa.getModulus().bitLength() >= RSA_BITS_MIN;
            default -> true;
        };
    }

    /** Returns who has signed, as a phrase for messages. */
    public String verify(Envelope envelope, Instant now) throws SignatureInvalid {
        for (Map.Entry<PublicKey, Path> key : keys.entrySet()) {
            if (isValid(key.getKey(), envelope.message(), envelope.signature())) {
                return "the key in " + key.getValue();
            }
        }
        List<String> reasons = new ArrayList<>();
        if (!keys.isEmpty()) {
            reasons.add("it does not match the key in "
                    + policy.keys().stream().map(Path::toString).collect(Collectors.joining(" or ")));
        }
        if (envelope.chain().isEmpty()) {
            throw new SignatureInvalid(
                    keys.isEmpty() ? "it has no certificate, and the policy names no keys" : reasons.getFirst());
        }
        try {
            if (!authorities.isEmpty()) {
                return certified(envelope, now);
            }
        } catch (SignatureInvalid e) {
            reasons.add(String.valueOf(e.getMessage()));
        }
        try {
            if (keyless.isPresent()) {
                return keyless.get().verify(envelope);
            }
        } catch (SignatureInvalid e) {
            reasons.add(String.valueOf(e.getMessage()));
        }
        throw new SignatureInvalid(String.join(", and ", reasons));
    }

    /** Nothing proves when the signature was made, so the certificate must be valid now. */
    private String certified(Envelope envelope, Instant now) throws SignatureInvalid {
        X509Certificate leaf = envelope.chain().getFirst();
        if (!isValid(leaf.getPublicKey(), envelope.message(), envelope.signature())) {
            throw new SignatureInvalid("it does not match its own certificate");
        }
        List<String> names = names(leaf);
        Path ca = policy.ca().orElseThrow();
        Chains.verify(envelope.chain(), authorities, now, ca);
        String identity = policy.identity().orElse("*");
        return names.stream()
                .filter(name -> PolicyPattern.matches(identity, name))
                .findFirst()
                .map(name -> name + ", certified by " + ca)
                .orElseThrow(
                        () -> new SignatureInvalid("it is by " + String.join(" or ", names) + ", not by " + identity));
    }

    /** The alternative names, followed by the subject. Never empty. */
    static List<String> names(X509Certificate certificate) throws SignatureInvalid {
        try {
            Collection<List<?>> alternatives =
                    Objects.requireNonNullElse(certificate.getSubjectAlternativeNames(), List.of());
            return Stream.concat(
                            alternatives.stream()
                                    .filter(name -> TEXT_NAMES.contains(name.get(0)))
                                    .map(name -> String.valueOf(name.get(1))),
                            Stream.of(certificate.getSubjectX500Principal().getName()))
                    .toList();
        } catch (CertificateException e) {
            throw new SignatureInvalid("it has a damaged certificate");
        }
    }

    /**
     * A key file does not state the hash or the padding, and key management services offer several. So each secure one is tried. The
     * signature never chooses the algorithm.
     */
    static boolean isValid(PublicKey key, byte[] message, byte[] signature) {
        List<Algorithm> algorithms = switch (key) {
            case ECPublicKey _ ->
                HASH_BITS.stream()
                        .flatMap(bits -> Stream.of("SHA" + bits + "withECDSA", "SHA" + bits + "withECDSAinP1363Format"))
                        .map(name -> new Algorithm(name, null))
                        .toList();
            case RSAPublicKey rsa ->
                HASH_BITS.stream()
                        .flatMap(bits -> Stream.of(
                                new Algorithm("SHA" + bits + "withRSA", null),
                                Algorithm.pss(bits, bits / 8),
                                Algorithm.pss(
                                        bits,
                                        Math.max(
                                                0,
                                                (rsa.getModulus().bitLength() + 6) / 8
                                                        - bits / 8
                                                        - 2)))) // the longest salt, as in Vault
                        .toList();
            default -> List.of(new Algorithm("Ed25519", null), new Algorithm("Ed25519", new EdDSAParameterSpec(true)));
        };
        return isSupported(key)
                && algorithms.stream().anyMatch(algorithm -> algorithm.verifies(key, message, signature));
    }

    private record Algorithm(String name, @Nullable AlgorithmParameterSpec parameters) {
        static Algorithm pss(int hashBits, int saltBytes) {
            String hash = "SHA-" + hashBits;
            return new Algorithm(
                    "RSASSA-PSS", new PSSParameterSpec(hash, "MGF1", new MGF1ParameterSpec(hash), saltBytes, 1));
        }

        boolean verifies(PublicKey key, byte[] message, byte[] signature) {
            try {
                Signature verifier = Signature.getInstance(name);
                if (parameters != null) {
                    verifier.setParameter(parameters);
                }
                verifier.initVerify(key);
                verifier.update(message);
                return verifier.verify(signature);
            } catch (GeneralSecurityException e) {
                return false;
            }
        }
    }
}
