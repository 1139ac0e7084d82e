package ringpull.jobs.unpack;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.ManifestJson;
import ringpull.core.manifest.Platform;
import ringpull.core.text.Mapper;
import ringpull.host.os.Descriptor;
import ringpull.host.unpack.UnpackerClient;

/**
 * The manifest of an image that containerd would unpack.
 *
 * @param root the digest that signatures cover: that of the index, if the manifest is in one
 * @param granted the digests whose private copies in the store may be read without a token
 */
record ImageLayers(
        Repository repository,
        Digest root,
        Digest manifest,
        ContentPart config,
        List<ContentPart> layers,
        Set<Digest> granted) {
    private static final int CONFIG_BYTES_MAX = 1 << 20;
    private static final int GZIP = 0x088b1f;
    private static final int ZSTD = 0xfd2fb528;
    private static final int ZSTD_SKIPPABLE = 0x184d2a50;
    private static final Pattern PLAIN_LAYER = Pattern.compile("application/vnd\\.(oci\\.image\\.layer\\.v1\\.tar"
            + "(\\+gzip|\\+zstd)?|docker\\.image\\.rootfs\\.diff\\.tar(\\.gzip|\\.zstd)?)");

    /** Empty for an index or an artifact. */
    static Optional<ImageLayers> of(Repository repository, Digest root, Digest manifest, ManifestJson.Parsed parsed) {
        return parsed instanceof ManifestJson.Parsed.Manifest(ContentPart config, var layers)
                        && config.isImageConfig()
                        && config.sizeBytes() <= CONFIG_BYTES_MAX
                        && !layers.isEmpty()
                        && layers.size() <= UnpackerClient.LAYERS_MAX
                ? Optional.of(new ImageLayers(repository, root, manifest, config, layers, Set.of()))
                : Optional.empty();
    }

    ImageLayers withGranted(Set<Digest> digests) {
        return new ImageLayers(repository, root, manifest, config, layers, digests);
    }

    /** Encrypted and foreign layers are not plain. */
    static boolean isPlain(ContentPart layer) {
        return !layer.foreign() && PLAIN_LAYER.matcher(layer.mediaType()).matches();
    }

    /** containerd never decompresses OCI's plain type, so it refuses such a layer. The extractor would detect the format. */
    static boolean hidesCompression(ContentPart layer, Descriptor file) throws IOException {
        int magic = intAt(file, 0);
        return layer.mediaType().equals("application/vnd.oci.image.layer.v1.tar")
                && (isGzip(file) || magic == ZSTD || (magic & ~0xf) == ZSTD_SKIPPABLE);
    }

    static boolean isGzip(Descriptor file) throws IOException {
        return (intAt(file, 0) & 0xffffff) == GZIP;
    }

    /** Reads a little-endian number. Bytes beyond the file's end count as 0. */
    static int intAt(Descriptor file, long offset) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocateDirect(Integer.BYTES).order(ByteOrder.LITTLE_ENDIAN);
        file.fill(bytes, offset);
        return bytes.getInt(0);
    }

    /** Empty if the config is for another platform, or does not have one SHA-256 for each layer. */
    Optional<List<Digest>> diffIds(byte[] config) {
        if (ManifestJson.platform(config).filter(ImageLayers::runsHere).isEmpty()) {
            return Optional.empty();
        }
        try {
            List<Digest> diffIds = new ArrayList<>();
            for (JsonNode diffId : Mapper.JSON.readTree(config).path("rootfs").path("diff_ids")) {
                diffIds.add(Digest.parse(diffId.asText()));
            }
            return diffIds.size() == layers.size() ? Optional.of(diffIds) : Optional.empty();
        } catch (IOException | IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    static boolean runsHere(Platform platform) {
        return Platform.host().rank(platform).isPresent();
    }
}
