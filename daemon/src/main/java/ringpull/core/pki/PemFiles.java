package ringpull.core.pki;

import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.PrivateKey;
import java.security.cert.CertificateEncodingException;
import java.security.cert.X509Certificate;
import java.util.Base64;
import ringpull.core.files.WholeFile;

/** Writes keys and certificates to PEM files atomically. */
public final class PemFiles {
    private static final String PRIVATE = "rw-------";
    private static final String PUBLIC = "rw-r--r--";
    private static final int LINE_CHARS = 64;

    private PemFiles() {}

    /** Writes a private key in PKCS#8 format, with mode 0600. */
    public static void write(Path file, PrivateKey key, boolean replace) throws IOException {
        write(file, pem("PRIVATE KEY", key.getEncoded()), PRIVATE, replace);
    }

    /** Writes a certificate with mode 0644. */
    public static void write(Path file, X509Certificate certificate, boolean replace) throws IOException {
        write(file, text(certificate), PUBLIC, replace);
    }

    /**
     * Writes a certificate and its key to one file with mode 0600, replacing any existing file.
     *
     * @param comment the first line of the file
     */
    static void write(Path file, String comment, X509Certificate certificate, PrivateKey key) throws IOException {
        write(file, comment + "\n" + text(certificate) + pem("PRIVATE KEY", key.getEncoded()), PRIVATE, true);
    }

    /** Returns the certificate in PEM format. */
    public static String text(X509Certificate certificate) throws IOException {
        try {
            return pem("CERTIFICATE", certificate.getEncoded());
        } catch (CertificateEncodingException e) {
            throw new IOException("cannot encode the certificate", e);
        }
    }

    private static String pem(String type, byte[] der) {
        String base64 = Base64.getMimeEncoder(LINE_CHARS, new byte[] {'\n'}).encodeToString(der);
        return "-----BEGIN " + type + "-----\n" + base64 + "\n-----END " + type + "-----\n";
    }

    static void write(Path file, String text, String mode, boolean replace) throws IOException {
        try {
            WholeFile.write(
                    file,
                    text,
                    next -> Files.setPosixFilePermissions(next, PosixFilePermissions.fromString(mode)),
                    replace);
        } catch (FileAlreadyExistsException e) {
            throw new IOException(e.getFile() + " already exists; use --force to replace it", e);
        }
    }
}
