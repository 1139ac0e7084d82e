package ringpull.api.client;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import ringpull.core.limits.Subprocess;
import ringpull.core.text.Mapper;
import ringpull.core.text.SafeText;

/**
 * The program {@code docker-credential-NAME}. Only commands run it, as their user.
 *
 * @param server the key under which the helper stores the login
 */
record CredentialHelper(String name, String server) {
    /** A login must fit into a request of an ordinary user. */
    private static final int OUTPUT_BYTES_MAX = 20 << 10;

    private static final int QUOTED_CHARS_MAX = 300;

    /** The protocol has no exit code for a missing login, only this output. */
    private static final String NO_LOGIN = "credentials not found in native keychain";

    private static final String IDENTITY_TOKEN_USER = "<token>";

    /** Returns the login as an entry of {@code auths}, or nothing if the helper has none. */
    Optional<ObjectNode> get(Map<String, String> environment, Duration timeout)
            throws IOException, InterruptedException {
        Subprocess.Result result = Subprocess.run(
                List.of(find(environment).toString(), "get"), environment, server, OUTPUT_BYTES_MAX, timeout);
        return login(result);
    }

    String program() {
        return "docker-credential-" + name;
    }

    private Path find(Map<String, String> environment) throws IOException {
        if (!name.matches("[\\w.+-]{1,200}")) {
            throw new IOException("that is not the name of a program");
        }
        return Subprocess.find(program(), environment).orElseThrow(() -> new IOException("it is not on the PATH"));
    }

    private static Optional<ObjectNode> login(Subprocess.Result result) throws IOException {
        String output = result.output().strip();
        if (result.exitCode() == 0) {
            return parse(output);
        }
        if (output.equals(NO_LOGIN)) {
            return Optional.empty();
        }
        // Helpers report errors on either stream. JSON may contain a secret.
        String said = (output.replaceFirst("(?s)\\{.*", "") + " "
                        + result.errors().replaceFirst("(?s)\\{.*", ""))
                .replaceAll("\\s+", " ")
                .strip();
        throw new IOException("exit code " + result.exitCode()
                + (said.isEmpty() ? "" : ": " + SafeText.shorten(said, QUOTED_CHARS_MAX, "...")));
    }

    private static Optional<ObjectNode> parse(String output) throws IOException {
        JsonNode reply;
        try {
            reply = Mapper.JSON.readTree(output);
        } catch (IOException e) { // its message may quote a password
            throw new IOException("its output is not JSON", e);
        }
        String user = field(reply, "Username");
        String secret = field(reply, "Secret");
        if (secret.isEmpty()) {
            return Optional.empty();
        }
        ObjectNode entry = JsonNodeFactory.instance.objectNode();
        return Optional.of(
                user.equals(IDENTITY_TOKEN_USER)
                        ? entry.put("identitytoken", secret)
                        : entry.put("username", user).put("password", secret));
    }

    /** Docker's JSON parser ignores the case of keys. */
    private static String field(JsonNode reply, String key) {
        return reply.properties().stream()
                .filter(field -> field.getKey().equalsIgnoreCase(key))
                .map(field -> field.getValue().asText(""))
                .findFirst()
                .orElse("");
    }
}
