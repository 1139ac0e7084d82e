package ringpull.volume.list;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.util.RawValue;
import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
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
 *
 * <p>A packed list is always an index, and its pages have another type. Beside large files with their mtimes, it has {@link Pack}s
 * and links. Some of its pages end at packs that their first path chooses, so that a new version shares most pages with the old one.
 *
 * <p>A list is an index of a third type of pages if it has a link that leaves the folder, or is unpacked and has any link.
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

    /** A packed list has about this many pages, or up to twice as many, unless its size needs more. */
    private static final int PACKED_PAGES = 6;

    private final boolean isPacked;
    private final boolean keepsTimes;
    private boolean needsLinkedPages;
    private final List<Layer> layers = new ArrayList<>();

    /**
     * @param path a packed list is sorted by this. Empty for a link or an empty folder, which come last
     * @param json needs a fifth of the memory of a tree
     */
    private record Layer(String path, boolean isPack, ByteString json) {}

    private enum PageType {
        PLAIN(ManifestJson.PAGE_TYPE, "0.4.0"),
        PACKED(ManifestJson.PACKED_PAGE_TYPE, "0.9.0"),
        LINKED(ManifestJson.LINKED_PAGE_TYPE, "0.10.0");

        private final String mediaType;
        private final String firstRelease;

        PageType(String mediaType, String firstRelease) {
            this.mediaType = mediaType;
            this.firstRelease = firstRelease;
        }
    }

    public FolderManifest(boolean isPacked, boolean keepsTimes) {
        this.isPacked = isPacked;
        this.keepsTimes = keepsTimes;
    }

    /** Receives the blobs that the list consists of. */
    public interface Blobs {
        Digest store(byte[] content) throws IOException;
    }

    /** Call it after the files. An empty folder is an empty archive under the folder's name. */
    public void addLinksAndFolders(FolderFiles found) {
        found.emptyFolders().forEach(name -> addEmpty(name, ArtifactLayer.UNPACK, "true"));
        found.links().forEach((name, target) -> {
            addEmpty(name, ArtifactLayer.LINK, target);
            needsLinkedPages |= !isPacked || !RelativePath.parse(name).canLinkTo(target);
        });
    }

    private void addEmpty(String name, String annotation, String value) {
        ObjectNode layer = descriptor(FILE_TYPE, Digest.of(new byte[0]), 0);
        layer.putObject("annotations").put(ArtifactLayer.TITLE, name).put(annotation, value);
        add("", false, layer);
    }

    public void add(FolderFiles.File file, Digest digest) {
        ObjectNode layer = descriptor(FILE_TYPE, digest, file.sizeBytes());
        ObjectNode annotations = layer.putObject("annotations").put(ArtifactLayer.TITLE, file.name());
        if (file.isExecutable()) {
            annotations.put(ArtifactLayer.EXECUTABLE, "true");
        }
        if (keepsTimes) {
            annotations.put(ArtifactLayer.MODIFIED, Long.toString(file.modifiedSeconds()));
        }
        add(file.name(), false, layer);
    }

    /** @param files the digests of its files */
    public void add(Pack pack, Digest digest, List<Digest> files) {
        ObjectNode layer = descriptor(ManifestJson.PACK_TYPE, digest, pack.sizeBytes());
        layer.putObject("annotations").put(Pack.FILES, pack.annotation(files));
        add(pack.files().getFirst().name(), true, layer);
    }

    private void add(String path, boolean isPack, ObjectNode layer) {
        layers.add(new Layer(path, isPack, ByteString.copyFrom(bytes(layer))));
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
        if (isPacked) {
            layers.sort(
                    Comparator.comparing((Layer layer) -> layer.path.isEmpty()).thenComparing(Layer::path));
        } else if (!needsLinkedPages && layers.size() <= ManifestJson.LAYERS_MAX) {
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
        PageType type = needsLinkedPages ? PageType.LINKED : isPacked ? PageType.PACKED : PageType.PLAIN;
        for (List<Layer> page : pages()) {
            byte[] json = bytes(document(type.mediaType), "ringpull.files", page);
            ObjectNode child = descriptor(type.mediaType, blobs.store(json), json.length);
            // A reader that does not know the page's type prints the platform when it refuses the list.
            child.putObject("platform").put("os", "ringpull").put("architecture", type.firstRelease + "-or-later");
            children.add(child);
        }
        return blobs.store(bytes(index));
    }

    private List<List<Layer>> pages() throws IOException {
        int packs = (int) layers.stream().filter(Layer::isPack).count();
        int packsPerPage = Integer.highestOneBit(Math.max(1, packs / PACKED_PAGES));
        List<List<Layer>> pages = new ArrayList<>();
        int freeBytes = 0;
        for (Layer layer : layers) {
            boolean isChosen = layer.isPack
                    && Math.floorMod(Pack.hash(layer.path + "/"), packsPerPage) == 0
                    && pages.size() < ManifestJson.PAGES_MAX / 2;
            if (isChosen || layer.json.size() > freeBytes || pages.getLast().size() == ManifestJson.LAYERS_MAX) {
                pages.add(new ArrayList<>());
                freeBytes = PAGE_BYTES_MAX;
            }
            pages.getLast().add(layer);
            freeBytes -= layer.json.size() + 1;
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

    private static byte[] bytes(ObjectNode document, String field, List<Layer> elements) {
        ArrayNode array = document.putArray(field);
        elements.forEach(element -> array.addRawValue(new RawValue(element.json.toStringUtf8())));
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
