package ringpull.core.tls;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.CertificateEncodingException;
import java.security.cert.X509Certificate;
import java.util.HashSet;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import ringpull.core.files.FileProblem;
import ringpull.core.files.TextFile;

/**
 * The list of revoked certificates. An entry is the fingerprint of either a certificate or a public key; the latter
 * revokes every certificate for that key.
 *
 * @param problem why part of the file was ignored; empty if the whole file is in effect
 */
record Revocations(Set<String> fingerprints, String problem) {
    static final Revocations NONE = new Revocations(Set.of(), "");

    /** Maximum number of entries: many times the number of members in a ring. */
    static final int ENTRIES_MAX = 100_000;

    /** Maximum file size, enough for {@link #ENTRIES_MAX} entries with a comment on each line. */
    private static final int FILE_BYTES_MAX = 32 << 20;

    private static final Pattern FINGERPRINT = Pattern.compile("[0-9a-f]{64}");
    private static final String PREFIX = "sha256:";

    Revocations {
        fingerprints = Set.copyOf(fingerprints);
    }

    /**
     * Reads a file with one fingerprint per line: 64 hex digits in upper or lower case, optionally with colons between
     * the bytes or a {@code sha256:} prefix. A {@code #} starts a comment.
     *
     * <p>An intended revocation must never be lost. The daemon therefore refuses to start if any part of the file is
     * invalid. A running daemon applies the valid entries, and also keeps all previous ones.
     *
     * @param before the revocations currently in effect; null at startup
     * @throws IOException if the file is unreadable, or invalid at startup; the message names the file and any invalid
     *     line
     */
    static Revocations read(Optional<Path> file, @Nullable Revocations before) throws IOException {
        if (file.isEmpty()) {
            return NONE;
        }
        Set<String> fingerprints = new HashSet<>();
        Optional<String> problem = read(file.get(), fingerprints);
        if (problem.isEmpty()) {
            return new Revocations(fingerprints, "");
        }
        String why = "[peer] revoked: " + file.get() + problem.get();
        if (before == null) {
            throw new IOException(why);
        }
        fingerprints.addAll(before.fingerprints);
        return new Revocations(
                fingerprints,
                why + "; until that is fixed, the file's valid entries and all earlier revocations apply");
    }

    /** Adds the file's valid entries to {@code fingerprints}, and returns a problem if any part was ignored. */
    private static Optional<String> read(Path file, Set<String> fingerprints) throws IOException {
        byte[] bytes = bytes(file);
        Optional<String> problem = bytes.length > FILE_BYTES_MAX
                ? Optional.of(" is larger than " + (FILE_BYTES_MAX >> 20) + " MiB, and the rest is ignored")
                : Optional.empty();
        int number = 0;
        for (String line : TextFile.ascii(bytes).lines().toList()) {
            number++;
            String word = line.replaceFirst("#.*", "").strip().toLowerCase(Locale.ROOT);
            String hex = (word.startsWith(PREFIX) ? word.substring(PREFIX.length()) : word).replace(":", "");
            if (!FINGERPRINT.matcher(hex).matches()) {
                if (!word.isEmpty() && problem.isEmpty()) {
                    problem = Optional.of(":" + number + " is not a SHA-256 fingerprint of 64 hex digits, as ringpull"
                            + " pki inspect prints it");
                }
            } else if (fingerprints.size() < ENTRIES_MAX) {
                fingerprints.add(hex);
            } else if (!fingerprints.contains(hex)) {
                return Optional.of(":" + number + " and the following lines are ignored, because the limit is "
                        + ENTRIES_MAX + " revocations: remove those whose certificates have expired");
            }
        }
        return problem;
    }

    private static byte[] bytes(Path file) throws IOException {
        try (InputStream in = Files.newInputStream(file)) {
            return in.readNBytes(FILE_BYTES_MAX + 1);
        } catch (IOException e) {
            String why = FileProblem.reading(file, e).getMessage();
            throw new IOException("[peer] revoked: " + why + "; an empty file revokes nothing", e);
        }
    }

    boolean contains(X509Certificate certificate) {
        try {
            return !fingerprints.isEmpty()
                    && (fingerprints.contains(CertificateFingerprint.ofCertificate(certificate))
                            || fingerprints.contains(CertificateFingerprint.ofKey(certificate)));
        } catch (CertificateEncodingException e) {
            return true;
        }
    }
}
