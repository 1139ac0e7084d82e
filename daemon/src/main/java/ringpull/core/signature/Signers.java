package ringpull.core.signature;

import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.CertPathBuilder;
import java.security.cert.CertStore;
import java.security.cert.CertificateException;
import java.security.cert.CollectionCertStoreParameters;
import java.security.cert.PKIXBuilderParameters;
import java.security.cert.TrustAnchor;
import java.security.cert.X509CertSelector;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECPublicKey;
import java.security.interfaces.RSAPublicKey;
import java.security.spec.EdDSAParameterSpec;
import java.security.spec.MGF1ParameterSpec;
import java.security.spec.PSSParameterSpec;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Date;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.core.config.Policy;
import ringpull.core.config.PolicyPattern;
import ringpull.core.tls.Pem;

/** The keys, authorities and identities of one policy, as its files were when they were loaded. Immutable. */
public final class Signers {
    private static final String CODE_SIGNING = "1.3.6.1.5.5.7.3.3";
    private static final String PSS = "RSASSA-PSS";
    private static final String PREHASHED = "Ed25519ph";
    private static final int RSA_BITS_MIN = 2048;

    /** The types of alternative names that are text: email address, DNS name and URI. */
    private static final Set<Object> TEXT_NAMES = Set.of(1, 2, 6);

    private final Policy policy;
    private final Map<PublicKey, Path> keys = new LinkedHashMap<>();
    private final Set<TrustAnchor> authorities = new HashSet<>();
    private final Optional<Keyless> keyless;

    /** @throws IOException naming the file that cannot be used */
    public Signers(Policy policy) throws IOException {
        this.policy = policy;
        for (Path file : policy.keys()) {
            Pem.publicKeys(file).forEach(key -> keys.put(key, file));
        }
        if (policy.ca().isPresent()) {
            Pem.certificates(policy.ca().get()).forEach(root -> authorities.add(new TrustAnchor(root, null)));
        }
        keyless = policy.trustedRoot().isPresent() ? Optional.of(new Keyless(policy)) : Optional.empty();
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
        String certificate = "the certificate of " + names.getFirst();
        Path ca = policy.ca().orElseThrow();
        try {
            leaf.checkValidity(Date.from(now));
        } catch (CertificateException e) {
            throw new SignatureInvalid(
                    certificate + " is valid only from " + leaf.getNotBefore().toInstant() + " to "
                            + leaf.getNotAfter().toInstant());
        }
        try {
            X509CertSelector target = new X509CertSelector();
            target.setCertificate(leaf);
            PKIXBuilderParameters parameters = new PKIXBuilderParameters(authorities, target);
            parameters.addCertStore(
                    CertStore.getInstance("Collection", new CollectionCertStoreParameters(envelope.chain())));
            parameters.setRevocationEnabled(false);
            parameters.setDate(Date.from(now));
            CertPathBuilder.getInstance("PKIX").build(parameters);
            List<String> purposes = leaf.getExtendedKeyUsage();
            boolean[] usage = leaf.getKeyUsage();
            if ((purposes != null && !purposes.contains(CODE_SIGNING)) || (usage != null && !usage[0])) {
                throw new SignatureInvalid(certificate + " is not for code signing");
            }
        } catch (GeneralSecurityException e) {
            throw new SignatureInvalid(certificate + " has no valid chain to an authority in " + ca);
        }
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

    /** The key decides the algorithm, never the signature. cosign hashes with SHA-256 on every curve, and model_signing does not. */
    static boolean isValid(PublicKey key, byte[] message, byte[] signature) {
        List<String> algorithms = switch (key) {
            case ECPublicKey ec ->
                switch (ec.getParams().getCurve().getField().getFieldSize()) {
                    case 256 -> List.of("SHA256withECDSA");
                    case 384 -> List.of("SHA384withECDSA", "SHA256withECDSA");
                    case 521 -> List.of("SHA512withECDSA", "SHA256withECDSA");
                    default -> List.of();
                };
            case RSAPublicKey rsa ->
                rsa.getModulus().bitLength() < RSA_BITS_MIN ? List.of() : List.of("SHA256withRSA", PSS);
            default -> List.of("Ed25519", PREHASHED);
        };
        return algorithms.stream().anyMatch(algorithm -> isValid(algorithm, key, message, signature));
    }

    private static boolean isValid(String algorithm, PublicKey key, byte[] message, byte[] signature) {
        try {
            Signature verifier = Signature.getInstance(algorithm.equals(PREHASHED) ? "Ed25519" : algorithm);
            if (algorithm.equals(PREHASHED)) {
                verifier.setParameter(new EdDSAParameterSpec(true));
            }
            if (algorithm.equals(PSS)) {
                verifier.setParameter(
                        new PSSParameterSpec("SHA-256", "MGF1", MGF1ParameterSpec.SHA256, Digest.SIZE_BYTES, 1));
            }
            verifier.initVerify(key);
            verifier.update(message);
            return verifier.verify(signature);
        } catch (GeneralSecurityException e) {
            return false;
        }
    }
}
