package ringpull.core.tls;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.Key;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.Collection;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import ringpull.core.limits.Caches;

/**
 * Signs with the key of this member's certificate, and verifies the signatures of other members. A signer is trusted if
 * a new connection with its certificate would be accepted now. Thread-safe.
 */
public final class MemberKeys {
    /** Maximum size of an encoded certificate chain. */
    public static final int CERTIFICATES_BYTES_MAX = 16 << 10;

    /** Maximum number of signers whose validated chains are cached, to avoid validating them for each signature. */
    private static final int KNOWN_MAX = 16_384;

    private static final String CHAIN_TYPE = "UNKNOWN";

    private final Supplier<CertificateSet> own;
    private final Supplier<MemberTrust> trust;
    private final InstantSource clock;
    private final Map<String, Known> known = Caches.map(KNOWN_MAX);
    private volatile @Nullable OwnKey ownKey;

    /** The private key of a certificate set, converted for the signature provider. */
    private record OwnKey(CertificateSet of, PrivateKey key) {}

    /** A cached chain validation. It applies only to the trust manager {@code by}, and until the chain expires. */
    private record Known(PublicKey key, PeerIdentity identity, MemberTrust by, Instant until) {}

    /** A signature and the signer's certificate chain. The arrays are shared, not copied. */
    public static final class Signed {
        private final byte[] certificates;
        private final byte[] signature;

        /** @param certificates the signer's certificate followed by any intermediate certificates, in DER */
        public Signed(byte[] certificates, byte[] signature) {
            this.certificates = certificates;
            this.signature = signature;
        }

        public byte[] certificates() {
            return certificates;
        }

        public byte[] signature() {
            return signature;
        }
    }

    /** The result of verifying a signature. */
    public sealed interface Signer {
        /** The signature is valid, and was made with the key of {@code member}. */
        record Is(PeerIdentity member) implements Signer {}

        /** This node does not currently trust the certificate. */
        record Untrusted(String why) implements Signer {}

        /** The certificate is trusted, but the signature does not match its key and the content. */
        record Forged(PeerIdentity alleged) implements Signer {}
    }

    MemberKeys(Supplier<CertificateSet> own, Supplier<MemberTrust> trust, InstantSource clock) {
        this.own = own;
        this.trust = trust;
        this.clock = clock;
    }

    /** Signs with the key of the current certificate. */
    public Signed sign(byte[] content) {
        CertificateSet set = own.get();
        try {
            ByteArrayOutputStream chain = new ByteArrayOutputStream();
            for (X509Certificate certificate : set.chain()) {
                chain.writeBytes(certificate.getEncoded());
            }
            PrivateKey key = key(set);
            Signature signature = NativeCrypto.signature(key);
            signature.initSign(key);
            signature.update(content);
            return new Signed(chain.toByteArray(), signature.sign());
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("signing failed with a key that worked before", e);
        }
    }

    private PrivateKey key(CertificateSet set) {
        OwnKey ready = ownKey;
        if (ready == null || !ready.of.equals(set)) {
            ready = new OwnKey(set, NativeCrypto.kept(set.key(), PrivateKey.class));
            ownKey = ready;
        }
        return ready.key;
    }

    /** Verifies the certificate chain and the signature, and identifies the signer. */
    public Signer signer(byte[] content, Signed signed) {
        Known who;
        try {
            who = known(signed.certificates);
        } catch (CertificateException e) {
            return new Signer.Untrusted(String.valueOf(e.getMessage()));
        }
        return verifies(who.key, content, signed.signature)
                ? new Signer.Is(who.identity)
                : new Signer.Forged(who.identity);
    }

    static boolean verifies(PublicKey key, byte[] content, byte[] signed) {
        try {
            Signature signature = NativeCrypto.signature(key);
            signature.initVerify(key);
            signature.update(content);
            return signature.verify(signed);
        } catch (GeneralSecurityException e) {
            return false; // malformed signature
        }
    }

    /** Returns the standard name of the signature algorithm for this key type. */
    static String algorithm(Key key) {
        return switch (key.getAlgorithm()) {
            case "RSA" -> "SHA256withRSA";
            case "EC" -> "SHA256withECDSA";
            default -> key.getAlgorithm();
        };
    }

    private Known known(byte[] certificates) throws CertificateException {
        String fingerprint = CertificateFingerprint.of(certificates);
        MemberTrust now = trust.get();
        Known before = known.get(fingerprint);
        if (before != null && before.by == now && clock.instant().isBefore(before.until)) {
            return before;
        }
        Known checked = check(certificates, now);
        known.put(fingerprint, checked);
        return checked;
    }

    private static Known check(byte[] certificates, MemberTrust trust) throws CertificateException {
        if (certificates.length > CERTIFICATES_BYTES_MAX) {
            throw new CertificateException("the certificate chain is too long");
        }
        X509Certificate[] chain = parse(certificates);
        trust.checkClientTrusted(chain, CHAIN_TYPE);
        Instant until = Arrays.stream(chain)
                .map(certificate -> certificate.getNotAfter().toInstant())
                .min(Instant::compareTo)
                .orElseThrow();
        return new Known(
                NativeCrypto.kept(chain[0].getPublicKey(), PublicKey.class), PeerIdentity.of(chain[0]), trust, until);
    }

    private static X509Certificate[] parse(byte[] certificates) throws CertificateException {
        try (ByteArrayInputStream in = new ByteArrayInputStream(certificates)) {
            Collection<? extends Certificate> found =
                    CertificateFactory.getInstance("X.509").generateCertificates(in);
            if (found.isEmpty()) {
                throw new CertificateException("no certificate");
            }
            return found.toArray(X509Certificate[]::new);
        } catch (IOException | ArrayStoreException | IllegalArgumentException e) {
            throw new CertificateException("not X.509 certificates", e);
        }
    }
}
