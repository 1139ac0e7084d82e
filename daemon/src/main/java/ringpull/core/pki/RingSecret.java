package ringpull.core.pki;

import java.io.IOException;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.AlgorithmParameters;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.SecureRandom;
import java.security.spec.ECGenParameterSpec;
import java.security.spec.ECParameterSpec;
import java.security.spec.ECPrivateKeySpec;
import java.security.spec.ECPublicKeySpec;
import java.util.HexFormat;
import java.util.List;
import javax.crypto.KDF;
import javax.crypto.spec.HKDFParameterSpec;
import org.bouncycastle.asn1.x9.X9ECParameters;
import org.bouncycastle.crypto.ec.CustomNamedCurves;
import org.bouncycastle.math.ec.ECPoint;
import ringpull.core.files.PrivateFile;
import ringpull.core.files.WholeFile;
import ringpull.core.tls.SecretFile;

/**
 * The secret that all members of a ring share: 32 random bytes, written as 64 hex digits. The key of the ring's CA is
 * derived from it, so each member can issue its own certificate.
 */
public final class RingSecret {
    private static final int BYTES = 32;

    /** Bytes derived for the 32-byte CA key. The extra bytes make the bias of the modular reduction negligible. */
    private static final int DERIVED_BYTES = 48;

    private static final X9ECParameters P256 = CustomNamedCurves.getByName("P-256");

    private final String hex;

    private RingSecret(String hex) {
        this.hex = hex;
    }

    /** Generates a random secret. */
    public static RingSecret create() {
        byte[] bytes = new byte[BYTES];
        new SecureRandom().nextBytes(bytes);
        return new RingSecret(HexFormat.of().formatHex(bytes));
    }

    /**
     * Returns the secrets in a file. The list is never empty. The first is used for signing; all are trusted.
     *
     * @throws IOException with a message that names the file and the remedy
     */
    public static List<RingSecret> read(Path file) throws IOException {
        return SecretFile.read(file).stream().map(RingSecret::new).toList();
    }

    /**
     * Parses secrets from text in the format of a secret file.
     *
     * @param name the name of the source, for error messages
     */
    public static List<RingSecret> parse(String name, String text) throws IOException {
        return SecretFile.parse(name, text).stream().map(RingSecret::new).toList();
    }

    /** Returns the secret in its file format: 64 hex digits. */
    public String text() {
        return hex;
    }

    /**
     * Writes the secret to a new file that only its owner can read; see {@link PrivateFile#restrict}.
     *
     * @throws IOException if the file already exists or cannot be written
     */
    public void write(Path file) throws IOException {
        if (Files.exists(file)) {
            throw new IOException(file + " exists already, and the ring may depend on it: name another file");
        }
        PemFiles.write(file, hex + "\n", "rw-------", false);
        PrivateFile.restrict(file);
        WholeFile.sync(file);
    }

    /**
     * Derives the CA of the named ring.
     *
     * @throws IllegalArgumentException with a message for the user, if the name is not valid in a certificate
     */
    public Authority authority(String cluster) {
        return Authority.forEver(cluster, keys(cluster));
    }

    /**
     * Derives a key that the members of the named ring share for one purpose. The key reveals nothing about the secret,
     * or about keys for other purposes.
     */
    public byte[] key(String purpose, String cluster, int bytes) {
        byte[] salt = ("ringpull/" + purpose + "/v1").getBytes(StandardCharsets.US_ASCII);
        byte[] info = cluster.getBytes(StandardCharsets.UTF_8);
        try {
            return KDF.getInstance("HKDF-SHA256")
                    .deriveData(HKDFParameterSpec.ofExtract()
                            .addIKM(HexFormat.of().parseHex(hex))
                            .addSalt(salt)
                            .thenExpand(info, bytes));
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this Java cannot derive a key", e);
        }
    }

    private KeyPair keys(String cluster) {
        try {
            BigInteger number = new BigInteger(1, key("authority", cluster, DERIVED_BYTES))
                    .mod(P256.getN().subtract(BigInteger.ONE))
                    .add(BigInteger.ONE);
            AlgorithmParameters curve = AlgorithmParameters.getInstance("EC");
            curve.init(new ECGenParameterSpec("secp256r1"));
            ECParameterSpec parameters = curve.getParameterSpec(ECParameterSpec.class);
            ECPoint point = P256.getG().multiply(number).normalize();
            java.security.spec.ECPoint open = new java.security.spec.ECPoint(
                    point.getAffineXCoord().toBigInteger(),
                    point.getAffineYCoord().toBigInteger());
            KeyFactory factory = KeyFactory.getInstance("EC");
            return new KeyPair(
                    factory.generatePublic(new ECPublicKeySpec(open, parameters)),
                    factory.generatePrivate(new ECPrivateKeySpec(number, parameters)));
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this Java cannot derive a key on the curve P-256", e);
        }
    }
}
