package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.e2e.Cluster.MIB;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.cli.demo.NodeProcess;
import ringpull.core.blob.Digest;
import ringpull.origin.OriginContract;

/** {@code ringpull pull --to} of an artifact as ORAS pushes it. */
@NeedsPrograms("docker-registry")
@BesideOthers
class ArtifactTest extends ClusterFixture {
    private static final String MANIFEST = "application/vnd.oci.image.manifest.v1+json";
    private static final String REPOSITORY = "models/small";

    @Test
    void filesComeUnderTheirNamesAndAreTheUsersOwn() throws Exception {
        byte[] weights = OriginContract.random(3 * MIB + 5);
        Digest config = cluster.registry().push(REPOSITORY, "{}".getBytes(StandardCharsets.UTF_8));
        Digest layer = cluster.registry().push(REPOSITORY, weights);
        cluster.registry()
                .pushManifest(REPOSITORY, "v1", MANIFEST, """
                    {"schemaVersion": 2, "mediaType": "%s", "artifactType": "application/vnd.unknown.artifact.v1",
                     "config": {"mediaType": "application/vnd.oci.empty.v1+json", "digest": "%s", "size": 2},
                     "layers": [{"mediaType": "application/octet-stream", "digest": "%s", "size": %d,
                                 "annotations": {"org.opencontainers.image.title": "shards/one.safetensors"}}]}
                    """.formatted(MANIFEST, config, layer, weights.length)
                        .getBytes(StandardCharsets.UTF_8));
        NodeProcess node = cluster.start(cluster.config("n1"));
        String image = Cluster.REGISTRY + "/" + REPOSITORY + ":v1";
        Path folder = temp.resolve("model");
        Path file = folder.resolve("shards/one.safetensors");

        assertThat(files(node, image, folder)).contains("shards/one.safetensors");
        assertThat(file).hasBinaryContent(weights);

        Files.write(file, new byte[] {1}, StandardOpenOption.APPEND);
        assertThat(files(node, image, temp.resolve("another"))).contains("shards/one.safetensors");
        assertThat(temp.resolve("another/shards/one.safetensors")).hasBinaryContent(weights);
    }

    private static String files(NodeProcess node, String image, Path folder) throws Exception {
        JsonNode json =
                new ObjectMapper().readTree(Cluster.ringpull(node, "pull", image, "--to", folder.toString(), "--json"));
        return json.at("/to/files/0").toString();
    }
}
