package ringpull.core.manifest;

import com.fasterxml.jackson.annotation.JsonProperty;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Digest;

/** Reads the annotations of an artifact's layers, which contain their file names. */
public final class LayerAnnotations {
    private record Document(
            @JsonProperty("layers") @Nullable List<@Nullable Layer> layers,
            @JsonProperty("blobs") @Nullable List<@Nullable Layer> blobs,
            @JsonProperty("ringpull.files") @Nullable List<@Nullable Layer> files) {}

    private record Layer(
            @JsonProperty("annotations") @Nullable Map<String, @Nullable String> annotations) {}

    private LayerAnnotations() {}

    /**
     * Returns one map per layer, in the same order as {@link ManifestJson#parse}.
     *
     * @throws MalformedManifest if an annotation is not a string
     */
    public static List<Map<String, String>> of(Digest digest, byte[] manifest) throws MalformedManifest {
        Document document;
        try {
            document = ManifestJson.MAPPER.readValue(manifest, Document.class);
        } catch (IOException e) {
            throw new MalformedManifest(digest, "its layers' annotations are not strings");
        }
        List<@Nullable Layer> layers =
                document.layers != null ? document.layers : document.blobs != null ? document.blobs : document.files;
        return layers == null
                ? List.of()
                : layers.stream().map(LayerAnnotations::texts).toList();
    }

    private static Map<String, String> texts(@Nullable Layer layer) {
        Map<String, String> texts = new TreeMap<>();
        if (layer != null && layer.annotations != null) {
            layer.annotations.forEach((name, text) -> {
                if (text != null) {
                    texts.put(name, text);
                }
            });
        }
        return texts;
    }
}
