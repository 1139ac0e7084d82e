package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.e2e.Cluster.MIB;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.cli.demo.NodeProcess;
import ringpull.core.blob.Digest;
import ringpull.origin.OriginContract;
import ringpull.origin.hub.ModelHub;

/** Files that no registry has: {@code ringpull add} on one node, {@code ringpull pull} by digest or from a URL on another. */
@NeedsPrograms("docker-registry")
@BesideOthers
class AddTest extends ClusterFixture {
    @Test
    void anotherNodeGetsWhatAFolderHeldWhenItWasAdded() throws Exception {
        byte[] weights = OriginContract.random(3 * MIB + 5);
        Path model = Files.createDirectories(temp.resolve("model/shards")).resolveSibling(".");
        Path file = Files.write(model.resolve("shards/one.safetensors"), weights);
        Files.write(model.resolve("empty"), new byte[0]);
        Files.createSymbolicLink(model.resolve("link"), Path.of("shards/one.safetensors"));
        byte[] data = OriginContract.random(9 * MIB);
        ModelHub server = new ModelHub()
                .with("data.bin", data)
                .with("data.bin.sha256", Digest.of(data).hex().getBytes(StandardCharsets.UTF_8));
        cluster.atEnd(server::close);
        String registry = "[[registry]]\nname = \"" + server.url().getAuthority() + "\"\n";
        List<NodeProcess> ring = cluster.ring(2, name -> cluster.config(name).more(registry));

        JsonNode added = new ObjectMapper()
                .readTree(Cluster.ringpull(ring.get(0), "add", model.normalize().toString(), "--json"));
        Files.write(file, new byte[weights.length]); // in place
        Digest root = Digest.parse(added.path("root").asText());
        Cluster.awaitHolder(ring.get(1), ring.get(0).name(), root);
        Path all = temp.resolve("all");
        Cluster.ringpull(ring.get(1), "pull", root.toString(), "--to", all.toString());
        Digest one = Digest.of(weights);
        Cluster.ringpull(ring.get(1), "pull", one.toString(), "--to", temp.toString());

        assertThat(added.at("/files/2/digest").asText()).isEqualTo(one.toString());
        assertThat(all.resolve("shards/one.safetensors")).hasBinaryContent(weights);
        assertThat(all.resolve("link")).hasBinaryContent(weights);
        assertThat(all.resolve("empty")).isEmptyFile();
        assertThat(temp.resolve(one.hex())).hasBinaryContent(weights);

        cluster.atOnce(ring.stream()
                .<Callable<String>>map(node -> () -> fromUrl(node, server))
                .toList());
        assertThat(server.storageBytes()).isLessThan(12 * MIB);
    }

    private String fromUrl(NodeProcess node, ModelHub server) throws Exception {
        byte[] bytes = Objects.requireNonNull(server.files().get("data.bin"));
        String url = server.url() + "/" + ModelHub.MODEL + "/resolve/main/data.bin";
        Path folder = temp.resolve("from-url-" + node.name());
        String hex = Digest.of(bytes).hex();
        String said = node.name().equals("n1")
                ? Cluster.ringpull(node, "pull", url + "?download=true", "--sha256", hex, "--to", folder.toString())
                : Cluster.ringpull(node, "pull", url, "--to", folder.toString()); // the server says it
        assertThat(folder.resolve("data.bin")).hasBinaryContent(bytes);
        return said;
    }
}
