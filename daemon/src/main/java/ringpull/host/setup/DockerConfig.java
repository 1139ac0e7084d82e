package ringpull.host.setup;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/** The content of Docker's {@code daemon.json}. */
record DockerConfig(ObjectNode json) {
    private static final String MIRRORS = "registry-mirrors";
    private static final ObjectMapper JSON = new ObjectMapper().enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS);

    /** A missing or empty file has no settings. */
    static DockerConfig read(Path file) throws IOException {
        String text = HostsDirectory.read(file).orElse("");
        try {
            if (JSON.readTree(text.isBlank() ? "{}" : text) instanceof ObjectNode json
                    && (!json.hasNonNull(MIRRORS) || json.get(MIRRORS).isArray())) {
                return new DockerConfig(json);
            }
        } catch (JsonProcessingException e) {
            // Its message may quote a proxy's password.
        }
        throw new IOException(file + " is not a JSON object with a list of " + MIRRORS
                + ": correct it, or Docker will not start again");
    }

    /** Docker appends a slash to each mirror, which is removed here. */
    static List<String> urls(JsonNode list) {
        return list.valueStream()
                .map(url -> url.asText().replaceFirst("/+$", ""))
                .toList();
    }

    List<String> mirrors() {
        return urls(json.path(MIRRORS));
    }

    List<String> insecureRegistries() {
        return urls(json.path("insecure-registries")).stream()
                .map(name -> name.replaceFirst("^https?://", ""))
                .toList();
    }

    /** Removes a mirror, and puts another in front of the rest. Either may be empty. */
    DockerConfig replacing(String removed, String first) {
        ObjectNode copy = json.deepCopy();
        ArrayNode mirrors = copy.putArray(MIRRORS);
        if (!first.isEmpty()) {
            mirrors.add(first);
        }
        json.path(MIRRORS)
                .valueStream()
                .filter(url -> !List.of(removed, first).contains(url.asText().replaceFirst("/+$", "")))
                .forEach(mirrors::add);
        return new DockerConfig(copy);
    }

    /** The same settings without an empty list of mirrors, which would still conflict with {@code --registry-mirror}. */
    DockerConfig trimmed() {
        ObjectNode copy = json.deepCopy();
        if (mirrors().isEmpty()) {
            copy.remove(MIRRORS);
        }
        return new DockerConfig(copy);
    }

    String text() {
        return json.toPrettyString() + "\n";
    }
}
