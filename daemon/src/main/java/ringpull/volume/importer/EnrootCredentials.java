package ringpull.volume.importer;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.files.TextFile;
import ringpull.core.limits.Subprocess;

/**
 * A user's {@code .credentials} file of enroot, with lines of the form {@code machine HOST login NAME password SECRET}. A shell expands
 * a password that begins with a dollar sign, but never a login such as {@code $oauthtoken}.
 */
public record EnrootCredentials(Path file) {
    private static final int FILE_BYTES_MAX = 1 << 20;
    private static final int PASSWORD_BYTES_MAX = 16 << 10;
    private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(60);

    /** netrc allows line breaks between the words. */
    private static final Pattern ENTRY =
            Pattern.compile("(?m)^[ \\t]*machine\\s+(\\S+)\\s+login\\s+(\\S+)\\s+password\\s+(.+)");

    private static final Pattern WORD = Pattern.compile("\"((?:[^\"\\\\]|\\\\.)*+)\"|\\S+");

    /** Returns a Docker configuration with the login for this image, or an empty text if there is none. */
    public String dockerConfig(EnrootName name) throws IOException {
        Optional<String> login = name.user().contains(":") ? Optional.of(name.user()) : login(name);
        return login.map(pair -> "{\"auths\":{\"" + name.image().repository().registry() + "\":{\"auth\":\""
                        + Base64.getEncoder().encodeToString(pair.getBytes(UTF_8)) + "\"}}}")
                .orElse("");
    }

    private Optional<String> login(EnrootName name) throws IOException {
        if (!Files.exists(file)) {
            return Optional.empty();
        }
        String text = TextFile.readAscii(file, FILE_BYTES_MAX);
        // Files for earlier versions of enroot name Docker Hub's token server.
        for (String host : name.host().equals(EnrootName.DOCKER_HUB_HOST)
                ? List.of(name.host(), "auth.docker.io")
                : List.of(name.host())) {
            Matcher entry = ENTRY.matcher(text);
            while (entry.find()) {
                if (entry.group(1).equalsIgnoreCase(host)
                        && (name.user().isEmpty() || name.user().equals(entry.group(2)))) {
                    String password = entry.group(3);
                    return firstWord(password.startsWith("$") ? expand(password) : password)
                            .map(word -> entry.group(2) + ":" + word);
                }
            }
        }
        return Optional.empty();
    }

    private static Optional<String> firstWord(String text) {
        Matcher word = WORD.matcher(text);
        return word.find()
                ? Optional.of(
                        word.group(1) == null ? word.group() : word.group(1).replaceAll("\\\\(.)", "$1"))
                : Optional.empty();
    }

    /** Returns an empty text if the shell prints nothing in time. The image is then requested anonymously. */
    private static String expand(String words) {
        try {
            return Subprocess.run(
                            List.of("/bin/sh", "-c", "echo " + words),
                            System.getenv(),
                            "",
                            PASSWORD_BYTES_MAX,
                            COMMAND_TIMEOUT)
                    .output();
        } catch (IOException e) {
            return "";
        }
    }
}
