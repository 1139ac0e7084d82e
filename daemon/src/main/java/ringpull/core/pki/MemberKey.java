package ringpull.core.pki;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.tls.CertificateFingerprint;
import ringpull.core.tls.Pem;

/**
 * The identity of a member that issues its own certificate: the node name, and an id derived from a random key. The key
 * is stored in the state directory. It is regenerated on a different machine, so that a cloned disk does not produce
 * two members with the same id.
 *
 * @param file the file that contains the key and its latest certificate
 * @param machine the first line of the file, which identifies the machine that generated the key
 * @param stored the certificate that was read from the file; empty for a new key
 */
record MemberKey(Path file, String machine, String name, KeyPair keys, Optional<X509Certificate> stored) {
    private static final Logger log = LoggerFactory.getLogger(MemberKey.class);
    private static final String FILE = "member.pem";
    private static final int ID_CHARS = 16;

    /** Maximum length of the node name, which leaves room for a dot and the id in the certificate's common name. */
    private static final int NAME_CHARS = 47;

    /**
     * Reads the key. Generates a new one if the file is missing, unreadable or from another machine.
     *
     * @param machineId a file that differs between machines, normally {@code /etc/machine-id}
     * @param node the name of the node
     */
    static MemberKey load(Path state, Path machineId, String node) throws IOException {
        Path file = state.resolve(FILE);
        String id = Files.isReadable(machineId) ? Files.readString(machineId).strip() : "";
        String machine = "machine " + CertificateFingerprint.of(("ringpull " + id).getBytes(StandardCharsets.UTF_8));
        if (Files.exists(file)) {
            try {
                if (Files.readString(file).startsWith(machine + "\n")) {
                    X509Certificate last = Pem.certificates(file).getFirst();
                    KeyPair keys = new KeyPair(last.getPublicKey(), Pem.privateKey(file, last.getPublicKey()));
                    return new MemberKey(file, machine, name(node, keys), keys, Optional.of(last));
                }
                log.info("{} was created on another machine: this node gets a new id", file);
            } catch (IOException e) {
                log.warn("this node gets a new id, because its key cannot be read: {}", e.getMessage());
            }
        }
        KeyPair keys = Authority.newKeys();
        return new MemberKey(file, machine, name(node, keys), keys, Optional.empty());
    }

    /** Returns the node name with the id appended. The result is unique even if two nodes have the same name. */
    static String name(String node, KeyPair keys) {
        String id = CertificateFingerprint.of(keys.getPublic().getEncoded()).substring(0, ID_CHARS);
        return node.substring(0, Math.min(NAME_CHARS, node.length())) + "." + id;
    }

    /**
     * Issues this member's certificate from the given CA, and saves it in the file. The certificate is valid as long as
     * the CA, which never expires if it is derived from a ring secret.
     *
     * @throws IOException if a new key cannot be saved, because the member would get another id at the next start
     */
    X509Certificate certificate(Authority authority, String cluster) throws IOException {
        X509Certificate certificate =
                authority.issue(new Authority.Request(cluster, name, List.of()), keys.getPublic());
        if (stored.equals(Optional.of(certificate))) {
            return certificate;
        }
        try {
            PemFiles.write(file, machine, certificate, keys.getPrivate());
        } catch (IOException e) {
            if (stored.isEmpty()) {
                throw new IOException("[node] state: " + file + " cannot be written: " + e.getMessage(), e);
            }
            log.warn(
                    "cannot update {}, which still contains this node's previous certificate: {}",
                    file,
                    e.getMessage());
        }
        return certificate;
    }
}
