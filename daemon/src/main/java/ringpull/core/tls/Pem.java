package ringpull.core.tls;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.security.spec.X509EncodedKeySpec;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import ringpull.core.files.TextFile;

/**
 * Reads PEM files. As in OpenSSL, a block starts at the beginning of a line, so one that is commented out is ignored, like all other
 * text between blocks. Unlike OpenSSL, it accepts an indented file, and a missing line break between two blocks.
 */
public final class Pem {
    /** Maximum file size. A bundle of all public CAs is about a quarter of this. */
    static final int FILE_BYTES_MAX = 1 << 20;

    private static final Pattern BLOCK = Pattern.compile(
            "(?md)(?:^|\\G)([ \\t]*+)-----BEGIN ([A-Z0-9 ]{1,40})-----((?:[^-]++|-(?!----))*+)-----END \\2-----");
    private static final String CERTIFICATE = "CERTIFICATE";

    private Pem() {}

    private record Block(String type, String text, boolean isIndented) {}

    /**
     * Returns all certificates in a file, in file order. The list is never empty.
     *
     * @throws IOException with a message that names the file
     */
    public static List<X509Certificate> certificates(Path file) throws IOException {
        return certificates(file, blocks(file));
    }

    /** Like {@link #certificates(Path)}, for the authorities of a signature policy. */
    public static List<X509Certificate> authorities(Path file) throws IOException {
        return certificates(file, unindented(blocks(file)));
    }

    /** Returns the certificates in one of the host's CA bundles. Like other programs, it skips those that it cannot parse. */
    public static List<X509Certificate> bundle(Path file) throws IOException {
        List<X509Certificate> certificates = new ArrayList<>();
        for (Block block : unindented(blocks(TextFile.ascii(Files.readAllBytes(file))))) {
            try {
                certificates.addAll(certificates(file, List.of(block)));
            } catch (IOException e) {
                // One such block must not invalidate the others.
            }
        }
        return certificates;
    }

    private static List<X509Certificate> certificates(Path file, List<Block> blocks) throws IOException {
        List<X509Certificate> certificates = new ArrayList<>();
        for (Block block : blocks) {
            if (block.type.equals(CERTIFICATE)) {
                certificates.add(certificate(file, bytes(file, block)));
            }
        }
        if (certificates.isEmpty()) {
            throw new IOException(file + " contains no certificate (no PEM block BEGIN CERTIFICATE)");
        }
        return List.copyOf(certificates);
    }

    /**
     * Returns all public keys in a file. The list is empty only if they are all commented out.
     *
     * @throws IOException with a message that names the file
     */
    public static List<PublicKey> publicKeys(Path file) throws IOException {
        List<PublicKey> keys = new ArrayList<>();
        for (Block block : unindented(blocks(file))) {
            if (block.type.equals("PUBLIC KEY")) {
                keys.add(publicKey(file, new X509EncodedKeySpec(bytes(file, block))));
            } else if (block.type.equals("RSA PUBLIC KEY")) {
                keys.add(publicKey(file, TraditionalKey.rsaPublicKey(bytes(file, block))));
            }
        }
        if (keys.isEmpty() && !TextFile.readAscii(file, FILE_BYTES_MAX).contains("PUBLIC KEY-----")) {
            throw new IOException(file + " contains no public key (no PEM block BEGIN PUBLIC KEY)");
        }
        return List.copyOf(keys);
    }

    private static PublicKey publicKey(Path file, X509EncodedKeySpec encoded) throws IOException {
        for (String algorithm : List.of("EC", "RSA", "Ed25519")) {
            try {
                return KeyFactory.getInstance(algorithm).generatePublic(encoded);
            } catch (GeneralSecurityException e) {
                // The encoding names its algorithm, so only one factory accepts it.
            }
        }
        throw new IOException(file + " contains a public key that is damaged, or is not ECDSA, RSA or Ed25519");
    }

    /**
     * Reads the private key from a file, in PKCS#8 or in the legacy formats "EC PRIVATE KEY" and "RSA PRIVATE KEY".
     *
     * @param publicKey the matching public key, which determines the algorithm
     * @throws IOException with a message that names the file but never includes its content
     */
    public static PrivateKey privateKey(Path file, PublicKey publicKey) throws IOException {
        for (Block block : blocks(file)) {
            byte[] pkcs8;
            switch (block.type) {
                case "PRIVATE KEY" -> pkcs8 = bytes(file, block);
                case "EC PRIVATE KEY", "RSA PRIVATE KEY" ->
                    pkcs8 = TraditionalKey.toPkcs8(file, block.type, block.text);
                case "ENCRYPTED PRIVATE KEY" -> throw new IOException(encrypted(file));
                default -> {
                    continue;
                }
            }
            try {
                return KeyFactory.getInstance(publicKey.getAlgorithm()).generatePrivate(new PKCS8EncodedKeySpec(pkcs8));
            } catch (GeneralSecurityException e) {
                throw new IOException(
                        file + " contains no " + publicKey.getAlgorithm() + " key, which the certificate requires", e);
            }
        }
        throw new IOException(file + " contains no private key (no PEM block BEGIN PRIVATE KEY)");
    }

    static String encrypted(Path file) {
        return file + " is encrypted, and the daemon cannot ask for its password: save it unencrypted, with mode 0600";
    }

    private static X509Certificate certificate(Path file, byte[] der) throws IOException {
        try {
            CertificateFactory factory = CertificateFactory.getInstance("X.509");
            return (X509Certificate) factory.generateCertificate(new ByteArrayInputStream(der));
        } catch (CertificateException e) {
            throw new IOException(file + " contains a damaged certificate: " + e.getMessage(), e);
        }
    }

    private static List<Block> blocks(Path file) throws IOException {
        return blocks(TextFile.readAscii(file, FILE_BYTES_MAX));
    }

    private static List<Block> blocks(String text) {
        return BLOCK.matcher(text)
                .results()
                .map(block -> new Block(
                        block.group(2),
                        block.group(3)
                                        .lines()
                                        .map(String::strip)
                                        .collect(Collectors.joining("\n"))
                                        .strip() + "\n",
                        !block.group(1).isEmpty()))
                .toList();
    }

    /** OpenSSL ignores an indented block, so it grants no trust unless the whole file is indented. */
    private static List<Block> unindented(List<Block> blocks) {
        return blocks.stream().allMatch(Block::isIndented)
                ? blocks
                : blocks.stream().filter(block -> !block.isIndented).toList();
    }

    private static byte[] bytes(Path file, Block block) throws IOException {
        try {
            return Base64.getDecoder().decode(block.text.replaceAll("\\s", ""));
        } catch (IllegalArgumentException e) {
            throw new IOException(
                    file + " contains a " + block.type
                            + " that is not base64: to comment it out, put # before each of its lines",
                    e);
        }
    }
}
