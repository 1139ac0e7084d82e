package ringpull.core.tls;

import java.io.IOException;
import java.nio.file.Path;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import ringpull.core.files.TextFile;

/** Parses ring secrets: one per line, as 64 hex digits. A {@code #} starts a comment. */
public final class SecretFile {
    /** Maximum number of secrets in a file. More than one is needed only while the secret is being rotated. */
    static final int SECRETS_MAX = 16;

    private static final Pattern SECRET = Pattern.compile("[0-9a-f]{64}");

    private SecretFile() {}

    /**
     * Returns the secrets in a file, in file order. The list is never empty.
     *
     * @throws IOException with a message that names the file and the remedy, but never includes the content
     */
    public static List<String> read(Path file) throws IOException {
        return parse(file.toString(), TextFile.readAscii(file, Pem.FILE_BYTES_MAX));
    }

    /**
     * Parses secrets from text in the format of a secret file.
     *
     * @param name the name of the source, for error messages
     */
    public static List<String> parse(String name, String text) throws IOException {
        Set<String> secrets = new LinkedHashSet<>();
        int number = 0;
        for (String line : text.lines().toList()) {
            number++;
            String secret = line.replaceFirst("#.*", "").strip().toLowerCase(Locale.ROOT);
            if (SECRET.matcher(secret).matches()) {
                secrets.add(secret);
            } else if (!secret.isEmpty()) {
                throw new IOException(name + ":" + number
                        + " is not a secret, which is 64 hex digits: generate one with ringpull secret");
            }
        }
        if (secrets.isEmpty()) {
            throw new IOException(
                    name + " contains no secret: generate one with ringpull secret, and use it on all nodes");
        }
        if (secrets.size() > SECRETS_MAX) {
            throw new IOException(
                    name + " contains more than " + SECRETS_MAX + " secrets: delete those that no node uses");
        }
        return List.copyOf(secrets);
    }
}
