package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.NameMark;
import ringpull.core.blob.Source;
import ringpull.transport.Await;

/** A ring with a secret, whose registry has versions of an image with one zstd:chunked layer. */
abstract class ChunkedFixture extends LocalRingFixture {
    private static final int LIST_BYTES = 4_096;

    static final String ANNOTATION = "io.github.containers.zstd-chunked.manifest-position";

    /** Slow enough that a rebuild pays even on a busy machine. */
    private static final int BYTES_PER_SECOND = 3 << 20;

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    /** Adds an image whose layers have this annotation. */
    static KnownBlob publish(BlobRegistry registry, String tag, String annotation, byte[] layer) {
        KnownBlob config = registry.add(KnownBlob.random(tag.hashCode(), 100));
        KnownBlob blob = registry.add(KnownBlob.blob(layer));
        String json = """
            {"schemaVersion":2,"mediaType":"%s",
             "config":{"mediaType":"application/vnd.oci.image.config.v1+json","digest":"%s","size":100},
             "layers":[{"mediaType":"application/vnd.oci.image.layer.v1.tar+zstd","digest":"%s","size":%d,
               "annotations":{"%s":"1:1:1:1","io.github.containers.zstd-chunked.manifest-checksum":"%s"}}]}
            """.formatted(
                BlobRegistry.MANIFEST_TYPE, config.digest(), blob.digest(), layer.length, annotation, config.digest());
        registry.tag(tag, KnownBlob.manifest(json).bytes());
        return blob;
    }

    KnownBlob publish(String tag, byte[] layer) {
        return publish(ring.registry(), tag, ANNOTATION, layer);
    }

    static String image(String tag) {
        return LocalRing.REGISTRY + "/" + LocalRing.REPOSITORY + ":" + tag;
    }

    /** Pulls v1, waits until all nodes know of it, and then slows the registry. */
    void pullBase(LocalNode node, KnownBlob base) throws IOException, InterruptedException {
        node.ringpull("pull", image("v1"));
        ring.awaitHolder(node, base);
        awaitList(node);
        slow(ring.registry());
    }

    static void slow(BlobRegistry registry) {
        registry.valve().limit(BYTES_PER_SECOND);
    }

    /** Waits for the marker with which a node announces its list of the repository's layers. */
    void awaitList(LocalNode node) throws IOException, InterruptedException {
        Await.until("the list of layers", () -> marker(node).isPresent());
        Digest marker = marker(node).orElseThrow();
        for (LocalNode other : ring.nodes()) {
            if (other != node) {
                other.awaitHolder(node.name(), marker);
            }
        }
    }

    private static Optional<Digest> marker(LocalNode node) throws IOException {
        try (Stream<Path> files = Files.list(node.config().directory().resolve("state/blobs/sha256"))) {
            for (Path file : files.toList()) {
                // No other blob has the size of a list. It begins with the hash in its key.
                if (Files.size(file) == LIST_BYTES) {
                    String hash = HexFormat.of().formatHex(Files.readAllBytes(file), 0, Digest.SIZE_BYTES);
                    return Optional.of(NameMark.digest(new ImageName(new Source.Url(hash), "layers")));
                }
            }
        }
        return Optional.empty();
    }

    /** Pulls as containerd does, and compares the layer. */
    static boolean pullThroughMirror(LocalNode node, String tag, KnownBlob layer)
            throws IOException, InterruptedException {
        assertThat(node.resolve(tag).statusCode()).isEqualTo(200);
        node.pull(layer);
        return true;
    }

    static long reused(LocalNode node) throws IOException, InterruptedException {
        return (long) node.metric("ringpull_reused_bytes_total", Map.of());
    }

    static List<String> details(LocalNode node, KnownBlob layer, String event) {
        return node.trace(layer.digest()).stream()
                .filter(entry -> entry.path("event").asText().equals(event))
                .map(entry -> entry.path("detail"))
                .map(JsonNode::asText)
                .toList();
    }
}
