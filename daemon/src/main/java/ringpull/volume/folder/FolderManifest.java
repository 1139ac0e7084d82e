package ringpull.volume.folder;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.util.RawValue;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import ringpull.core.blob.Digest;
import ringpull.core.manifest.ManifestJson;
import ringpull.core.text.Mapper;

/**
 * Builds an ORAS-style artifact manifest of named files, or an index of pages if they are too many for one. Its digest identifies all of them.
 *
 * <p>A list is one manifest if that has at most 8,192 layers and 4 MiB. A longer one is an index of up to 32 pages with
 * the same limits. A page has a media type of its own, and a made-up platform, so that no reader mistakes it for a
 * whole image.
 */
public final class FolderManifest {
    /** An artifact without a config has this one. */
    private static final String CONFIG = "{}";

    private static final String MANIFEST_TYPE = "application/vnd.oci.image.manifest.v1+json";
    private static final String ARTIFACT_TYPE = "application/vnd.unknown.artifact.v1";
    private static final String CONFIG_TYPE = "application/vnd.oci.empty.v1+json";
    private static final String FILE_TYPE = "application/octet-stream";

    private static final String INDEX_TYPE = "application/vnd.oci.image.index.v1+json";

    /** Leaves space for the other fields of a page. */
    private static final int PAGE_BYTES_MAX = ManifestJson.BYTES_MAX - 1_024;

    /** Each is serialized already, which needs a fifth of the memory. */
    private final List<byte[]> layers = new ArrayList<>();

    /** Receives the blobs that the list consists of. */
    public interface Blobs {
        Digest store(byte[] content) throws IOException;
    }

    /** An empty folder is an empty archive under the folder's name. */
    public void addFolder(String name) {
        ObjectNode layer = descriptor(FILE_TYPE, Digest.of(new byte[0]), 0);
        layer.putObject("annotations").put(ArtifactLayer.TITLE, name).put(ArtifactLayer.UNPACK, "true");
        layers.add(bytes(layer));
    }

    public void add(String name, Digest digest, long sizeBytes, boolean isExecutable) {
        ObjectNode layer = descriptor(FILE_TYPE, digest, sizeBytes);
        ObjectNode annotations = layer.putObject("annotations").put(ArtifactLayer.TITLE, name);
        if (isExecutable) {
            annotations.put(ArtifactLayer.EXECUTABLE, "true");
        }
        layers.add(bytes(layer));
    }

    private static ObjectNode descriptor(String mediaType, Digest digest, long sizeBytes) {
        return JsonNodeFactory.instance
                .objectNode()
                .put("mediaType", mediaType)
                .put("digest", digest.toString())
                .put("size", sizeBytes);
    }

    /** Stores the list, and returns its digest, which is the same for the same files. */
    public Digest store(Blobs blobs) throws IOException {
        if (layers.size() <= ManifestJson.LAYERS_MAX) {
            byte[] config = CONFIG.getBytes(StandardCharsets.UTF_8);
            ObjectNode manifest = document(MANIFEST_TYPE).put("artifactType", ARTIFACT_TYPE);
            manifest.set("config", descriptor(CONFIG_TYPE, Digest.of(config), config.length));
            byte[] json = bytes(manifest, "layers", layers);
            if (json.length <= ManifestJson.BYTES_MAX) {
                var _ = blobs.store(config);
                return blobs.store(json);
            }
        }
        ObjectNode index = document(INDEX_TYPE);
        ArrayNode children = index.putArray("manifests");
        for (List<byte[]> page : pages()) {
            byte[] json = bytes(document(ManifestJson.PAGE_TYPE), "ringpull.files", page);
            ObjectNode child = descriptor(ManifestJson.PAGE_TYPE, blobs.store(json), json.length);
            // Earlier releases print the platform when they refuse the list.
            child.putObject("platform").put("os", "ringpull").put("architecture", "0.4.0-or-later");
            children.add(child);
        }
        return blobs.store(bytes(index));
    }

    private List<List<byte[]>> pages() throws IOException {
        List<List<byte[]>> pages = new ArrayList<>();
        int freeBytes = 0;
        for (byte[] layer : layers) {
            if (layer.length > freeBytes || pages.getLast().size() == ManifestJson.LAYERS_MAX) {
                pages.add(new ArrayList<>());
                freeBytes = PAGE_BYTES_MAX;
            }
            pages.getLast().add(layer);
            freeBytes -= layer.length + 1;
        }
        if (pages.size() > ManifestJson.PAGES_MAX) {
            throw new IOException("the list of files exceeds the limit of " + ManifestJson.PAGES_MAX
                    + " pages of 4 MiB: add the subfolders one by one");
        }
        return pages;
    }

    private static ObjectNode document(String mediaType) {
        return Mapper.JSON.createObjectNode().put("schemaVersion", 2).put("mediaType", mediaType);
    }

    private static byte[] bytes(ObjectNode document, String field, List<byte[]> elements) {
        ArrayNode array = document.putArray(field);
        elements.forEach(element -> array.addRawValue(new RawValue(new String(element, StandardCharsets.UTF_8))));
        return bytes(document);
    }

    private static byte[] bytes(ObjectNode node) {
        try {
            return Mapper.JSON.writeValueAsBytes(node);
        } catch (JsonProcessingException e) {
            throw new IllegalStateException("a tree of plain values is always JSON", e);
        }
    }
}
