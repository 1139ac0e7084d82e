package ringpull.core.manifest;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.util.Optional;

/** Reads the config blob of a container image. */
public final class ImageConfig {
    private ImageConfig() {}

    /** The platform that the image was built for; empty if the config names none, as that of an artifact. */
    public static Optional<Platform> platform(byte[] config) {
        try {
            JsonNode json = ManifestJson.MAPPER.readTree(config);
            String variant = json.path("variant").asText();
            return Optional.of(Platform.parse(json.path("os").asText() + "/"
                    + json.path("architecture").asText() + (variant.isEmpty() ? "" : "/" + variant)));
        } catch (IOException | IllegalArgumentException e) {
            return Optional.empty();
        }
    }
}
