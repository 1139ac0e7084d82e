package ringpull.core.tls;

import java.io.ByteArrayInputStream;
import java.io.IOException;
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
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import ringpull.core.files.TextFile;

/** A lenient PEM reader. It ignores text between blocks, and blocks of other types. */
public final class Pem {
    /** Maximum file size. A bundle of all public CAs is about a quarter of this. */
    static final int FILE_BYTES_MAX = 1 << 20;

    private static final Pattern BEGIN = Pattern.compile("-----BEGIN ([A-Z0-9 ]{1,40})-----");
    private static final String CERTIFICATE = "CERTIFICATE";

    private Pem() {}

    private record Block(String type, String text) {}

    /**
     * Returns all certificates in a file, in file order. The list is never empty.
     *
     * @throws IOException with a message that names the file
     */
    public static List<X509Certificate> certificates(Path file) throws IOException {
        List<X509Certificate> certificates = new ArrayList<>();
        for (Block block : blocks(file)) {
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
     * Returns all public keys in a file. The list is never empty.
     *
     * @throws IOException with a message that names the file
     */
    public static List<PublicKey> publicKeys(Path file) throws IOException {
        List<PublicKey> keys = new ArrayList<>();
        for (Block block : blocks(file)) {
            if (block.type.equals("PUBLIC KEY")) {
                keys.add(publicKey(file, new X509EncodedKeySpec(bytes(file, block))));
            }
        }
        if (keys.isEmpty()) {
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
        return file + " is encrypted, and the daemon cannot ask for its password: save it unencrypted, with mode 0640";
    }

    private static X509Certificate certificate(Path file, byte[] der) throws IOException {
        try {
            CertificateFactory factory = CertificateFactory.getInstance("X.509");
            return (X509Certificate) factory.generateCertificate(new ByteArrayInputStream(der));
        } catch (CertificateException e) {
            throw new IOException(file + " contains a damaged certificate: " + e.getMessage(), e);
        }
    }

    /** Finds all PEM blocks, including indented ones and ones with no line break between them. */
    private static List<Block> blocks(Path file) throws IOException {
        String text = TextFile.readAscii(file, FILE_BYTES_MAX);
        List<Block> blocks = new ArrayList<>();
        Matcher begin = BEGIN.matcher(text);
        int next = 0;
        while (begin.find(next)) {
            next = begin.end();
            String type = begin.group(1);
            int end = text.indexOf("-----END ", next);
            if (end >= 0 && text.startsWith(type + "-----", end + "-----END ".length())) {
                String inside =
                        text.substring(next, end).lines().map(String::strip).collect(Collectors.joining("\n"));
                blocks.add(new Block(type, inside.strip() + "\n"));
            }
        }
        return blocks;
    }

    private static byte[] bytes(Path file, Block block) throws IOException {
        try {
            return Base64.getMimeDecoder().decode(block.text);
        } catch (IllegalArgumentException e) {
            throw new IOException(file + " contains a " + block.type + " that is not base64", e);
        }
    }
}
