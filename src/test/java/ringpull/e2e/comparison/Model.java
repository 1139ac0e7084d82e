package ringpull.e2e.comparison;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.MapMaker;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.demo.LocalServer;
import ringpull.demo.SampleImage;
import ringpull.origin.hub.ModelHub;

/** What one client loads: a repository with one large file. For containerd it is an image, whose blobs are in the hub's storage. */
final class Model {
    static final String REGISTRY = "registry.test";
    static final String WEIGHTS = "tiny-Q4_K_M.gguf";
    static final String CONFIG = "config.json";

    final String name;
    final ModelHub hub;
    final Digest largeFile;

    /** Where a mirror serves the large file. */
    final String mirrorPath;

    /** Both runs of a client share one array, and so do concurrent rows. */
    private static final Map<Client, byte[]> CONTENT =
            new MapMaker().weakValues().makeMap();

    Model(ModelHub server, String name, Client client, Path folder) throws IOException {
        this.name = name;
        hub = new ModelHub(server, name);
        if (client == Client.CONTAINERD) {
            SampleImage image = SampleImage.write(
                    folder, "v1", 1, List.of(new SampleImage.Layer(client.sizeBytes, SampleImage.Compression.NONE)));
            serve(image);
            largeFile = image.blobs().getLast().digest();
            mirrorPath = "/v2/" + name + "/blobs/" + largeFile + "?ns=" + REGISTRY;
        } else {
            byte[] weights = CONTENT.computeIfAbsent(client, Model::weights);
            hub.with(WEIGHTS, weights);
            if (client != Client.LLAMA_CPP) {
                hub.with(CONFIG, ("{\"client\": \"" + client + "\"}").getBytes(StandardCharsets.UTF_8));
            }
            largeFile = Digest.of(weights);
            mirrorPath = "/hf/" + name + "/resolve/main/" + WEIGHTS;
        }
    }

    /** llama.cpp ignores the bytes after the last tensor. */
    private static byte[] weights(Client client) {
        byte[] bytes = new byte[client.sizeBytes];
        new SplittableRandom(client.name().hashCode()).nextBytes(bytes);
        ByteBuffer.wrap(bytes).put(TinyGguf.bytes());
        return bytes;
    }

    private void serve(SampleImage image) throws IOException {
        serveManifest("v1", image.index());
        image.manifests().forEach(manifest -> serveManifest(manifest.digest().toString(), manifest));
        for (SampleImage.Blob blob : image.blobs()) {
            hub.with(blob.digest().hex(), Files.readAllBytes(blob.file()));
            hub.route("/v2/" + name + "/blobs/" + blob.digest(), exchange -> {
                try (exchange) {
                    exchange.getResponseHeaders()
                            .set("Location", hub.storageUrl(blob.digest().hex()));
                    exchange.sendResponseHeaders(307, -1);
                }
            });
        }
    }

    private void serveManifest(String reference, SampleImage.Blob manifest) {
        hub.route("/v2/" + name + "/manifests/" + reference, exchange -> {
            try (exchange) {
                exchange.getResponseHeaders().set("Content-Type", manifest.mediaType());
                exchange.getResponseHeaders()
                        .set("Docker-Content-Digest", manifest.digest().toString());
                LocalServer.send(exchange, 200, Files.readAllBytes(manifest.file()));
            }
        });
    }

    /** Each client has a layout of its own, so the files are found by name. */
    void assertIsIn(Path folder) throws IOException {
        for (Map.Entry<String, byte[]> file : hub.files().entrySet()) {
            try (Stream<Path> all = Files.walk(folder)) {
                assertThat(all.filter(path -> path.endsWith(file.getKey())))
                        .as(file.getKey())
                        .isNotEmpty()
                        .allSatisfy(path -> assertThat(path)
                                .hasDigest("SHA-256", Digest.of(file.getValue()).hex()));
            }
        }
    }
}
