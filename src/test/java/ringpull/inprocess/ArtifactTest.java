package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.LocalRing.MIB;

import com.fasterxml.jackson.databind.JsonNode;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;
import ringpull.origin.OriginContract;

/** {@code ringpull pull --to} of an artifact as ORAS pushes it. */
class ArtifactTest extends LocalRingFixture {
    private static final String REPOSITORY = "models/small";

    @Test
    void filesComeUnderTheirNamesAndAreTheUsersOwn() throws Exception {
        byte[] weights = OriginContract.random(3 * MIB + 5);
        Digest config = ring.registry().add("{}".getBytes(StandardCharsets.UTF_8));
        Digest layer = ring.registry().add(weights);
        ring.registry().tag("v1", """
            {"schemaVersion": 2, "mediaType": "%s", "artifactType": "application/vnd.unknown.artifact.v1",
             "config": {"mediaType": "application/vnd.oci.empty.v1+json", "digest": "%s", "size": 2},
             "layers": [{"mediaType": "application/octet-stream", "digest": "%s", "size": %d,
                         "annotations": {"org.opencontainers.image.title": "shards/one.safetensors"}}]}
            """.formatted(BlobRegistry.MANIFEST_TYPE, config, layer, weights.length)
                .getBytes(StandardCharsets.UTF_8));
        LocalNode node = ring.grow(1).getFirst();
        String image = LocalRing.REGISTRY + "/" + REPOSITORY + ":v1";
        Path folder = temp.resolve("model");
        Path file = folder.resolve("shards/one.safetensors");

        assertThat(files(node, image, folder)).contains("shards/one.safetensors");
        assertThat(file).hasBinaryContent(weights);

        Files.write(file, new byte[] {1}, StandardOpenOption.APPEND);
        assertThat(files(node, image, temp.resolve("another"))).contains("shards/one.safetensors");
        assertThat(temp.resolve("another/shards/one.safetensors")).hasBinaryContent(weights);
    }

    private static String files(LocalNode node, String image, Path folder) throws Exception {
        JsonNode json = node.ringpull("pull", image, "--to", folder.toString(), "--json")
                .json();
        return json.at("/to/files/0").toString();
    }
}
