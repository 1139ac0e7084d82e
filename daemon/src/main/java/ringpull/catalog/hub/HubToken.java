package ringpull.catalog.hub;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Pattern;
import ringpull.core.files.TextFile;

/** Finds tokens of the hub. No message quotes one. */
public final class HubToken {
    private static final int FILE_BYTES_MAX = 1 << 20;
    private static final Pattern FORM = Pattern.compile("[!-~]{1,4096}");

    private HubToken() {}

    /**
     * The token that {@code huggingface_hub} would use with this environment.
     *
     * @throws IOException if there is one, but it cannot be read or is invalid
     */
    public static Optional<String> ofUser(Map<String, String> environment) throws IOException {
        Function<String, Optional<String>> variable =
                name -> Optional.ofNullable(environment.get(name)).filter(value -> !value.isBlank());
        String disabled = variable.apply("HF_HUB_DISABLE_IMPLICIT_TOKEN").orElse("");
        if (Set.of("1", "ON", "YES", "TRUE").contains(disabled.toUpperCase(Locale.ROOT))) {
            return Optional.empty();
        }
        for (String name : List.of("HF_TOKEN", "HUGGING_FACE_HUB_TOKEN")) {
            if (variable.apply(name).isPresent()) {
                return Optional.of(checked(variable.apply(name).get(), name));
            }
        }
        String home = variable.apply("HOME").orElseGet(() -> System.getProperty("user.home"));
        String file = variable.apply("HF_TOKEN_PATH")
                .or(() -> variable.apply("HF_HOME").map(folder -> folder + "/token"))
                .orElseGet(() -> variable.apply("XDG_CACHE_HOME").orElse("~/.cache") + "/huggingface/token");
        Path path = Path.of(file.startsWith("~/") ? home + file.substring(1) : file);
        return Files.exists(path) ? Optional.of(read(path)) : Optional.empty();
    }

    /** @throws IOException naming the file, if it cannot be read or does not hold one token */
    public static String read(Path file) throws IOException {
        return checked(TextFile.readAscii(file, FILE_BYTES_MAX), file.toString());
    }

    private static String checked(String text, String where) throws IOException {
        if (!FORM.matcher(text.strip()).matches()) {
            throw new IOException(where + " must contain one token of the hub, and nothing else");
        }
        return text.strip();
    }

    /**
     * The Authorization header for a token.
     *
     * @throws IllegalArgumentException if the token cannot be sent in a header
     */
    public static String authorization(String token) {
        if (!FORM.matcher(token).matches()) {
            throw new IllegalArgumentException("the token of the hub is not valid");
        }
        return "Bearer " + token;
    }
}
