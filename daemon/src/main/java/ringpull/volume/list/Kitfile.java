package ringpull.volume.list;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.blob.Repository;
import ringpull.core.manifest.ContentPart;
import ringpull.core.text.Mapper;

/** The Kitfile of a KitOps ModelKit. It may refer to content outside the kit, and in older kits it names the layers' folders. */
final class Kitfile {
    static final String MEDIA_TYPE = "application/vnd.kitops.modelkit.config.v1+json";

    /** A kit in ModelPack format has a ModelPack config, and its Kitfile as JSON in this annotation of the manifest. */
    private static final String ANNOTATION = "ml.kitops.modelkit.kitfile";

    private static final Pattern LAYER = Pattern.compile("application/vnd\\.kitops\\.modelkit\\.([a-z]+)\\..*");

    /** Where the config lists the layers of each kind, in the manifest's order. */
    private static final Map<String, String> LISTS =
            Map.of("modelpart", "/model/parts", "code", "/code", "dataset", "/datasets", "docs", "/docs");

    private final ContentPart config;
    private final JsonNode json;

    Kitfile(ContentPart config, byte[] bytes) throws IOException {
        this.config = config;
        try {
            this.json = Mapper.JSON.readTree(bytes);
        } catch (IOException e) {
            throw new IOException("the ModelKit's Kitfile is not valid JSON", e);
        }
    }

    /** The Kitfile in a manifest's annotations, if there is one. */
    static Optional<Kitfile> inManifest(ContentPart config, byte[] manifest) throws IOException {
        String text = Mapper.JSON
                .readTree(manifest)
                .path("annotations")
                .path(ANNOTATION)
                .asText("");
        return text.isEmpty()
                ? Optional.empty()
                : Optional.of(new Kitfile(config, text.getBytes(StandardCharsets.UTF_8)));
    }

    /** Whether a layer belongs to the model. Only those are taken from a kit that another one builds on. */
    static boolean isModel(ContentPart layer) {
        return kind(layer).startsWith("model") || layer.mediaType().contains(".model.weight.");
    }

    private static String kind(ContentPart layer) {
        Matcher matcher = LAYER.matcher(layer.mediaType());
        return matcher.matches() ? matcher.group(1) : "";
    }

    /** The reference of the kit that has this kit's model, if this kit has no model layer itself. */
    Optional<String> base(List<ArtifactLayer> layers) {
        String path = json.at("/model/path").asText();
        // ModelPack's media types do not reliably tell a model from its parts, but a packed model has a digest.
        boolean hasModel = !json.at("/model/digest").asText("").isEmpty()
                || layers.stream().anyMatch(layer -> kind(layer.part()).equals("model"));
        return !hasModel && (path.contains(":") || path.contains("@")) ? Optional.of(path) : Optional.empty();
    }

    /** KitOps looks up a reference without a registry in the user's local storage, not on Docker Hub. */
    static boolean namesRegistry(String reference) {
        int slash = reference.indexOf('/');
        return slash > 0 && Repository.isRegistry(reference.substring(0, slash));
    }

    /** Gives archives their folders. A kit whose config has no digests leaves the parent folders out of its archives. */
    List<ArtifactLayer> place(List<ArtifactLayer> layers) {
        Map<String, Integer> seen = new HashMap<>();
        List<ArtifactLayer> placed = new ArrayList<>();
        for (ArtifactLayer layer : layers) {
            String kind = kind(layer.part());
            int index = seen.merge(kind, 1, Integer::sum) - 1;
            JsonNode entry = kind.equals("model") ? json.path("model") : entry(kind, index);
            boolean isRelative = layer.form() == ArtifactLayer.Form.ARCHIVE
                    && entry.hasNonNull("path")
                    && json.findValue("digest") == null;
            placed.add(
                    isRelative
                            ? new ArtifactLayer(
                                    layer.part(),
                                    ArtifactLayer.Form.RELATIVE_ARCHIVE,
                                    entry.path("path").asText())
                            : layer);
        }
        return placed;
    }

    private JsonNode entry(String kind, int index) {
        return json.at(LISTS.getOrDefault(kind, "/none")).path(index);
    }

    /** The datasets that the kit only refers to. */
    List<ArtifactLayer> remoteDatasets() {
        List<ArtifactLayer> remote = new ArrayList<>();
        for (JsonNode dataset : json.path("datasets")) {
            String where = dataset.path("remotePath").asText("");
            if (!where.isEmpty()) {
                remote.add(ArtifactLayer.skipped(
                        config,
                        dataset.path("path").asText(),
                        "the dataset is not in the kit: pull " + where + " separately"));
            }
        }
        return remote;
    }
}
