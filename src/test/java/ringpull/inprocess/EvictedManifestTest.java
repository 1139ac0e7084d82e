package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;
import ringpull.core.tar.TestTar;
import ringpull.demo.SampleImage;

/** A command can pin an image's blobs only after it has read the manifests, which a full store may evict meanwhile. */
class EvictedManifestTest extends LocalRingFixture {
    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.secure(directory);
    }

    @Test
    void anIndexThatIsEvictedWhileItsManifestArrivesIsDownloadedAgain() throws Exception {
        Map<String, Runnable> beforeAnswer = new ConcurrentHashMap<>();
        try (BlobRegistry registry = new BlobRegistry() {
            @Override
            protected void answer(HttpExchange exchange) throws IOException {
                beforeAnswer
                        .getOrDefault(exchange.getRequestURI().getPath(), () -> {})
                        .run();
                super.answer(exchange);
            }
        }) {
            TestImage image = TestImage.push(registry, "single", new TestTar().file("a", "a"));
            byte[] index = ("{\"schemaVersion\": 2, \"manifests\": ["
                            + image.forPlatform(SampleImage.hostArchitecture()) + "]}")
                    .getBytes(UTF_8);
            registry.tag("v1", index);
            LocalNode node = ring.join(ring.config("n", registry.url()));
            beforeAnswer.put(
                    "/v2/team/app/manifests/" + Digest.of(image.manifest().getBytes(UTF_8)),
                    () -> node.ringpull("rm", Digest.of(index).toString()));

            node.ringpull("pull", NamesTest.APP + ":v1");

            assertThat(registry.requests(Digest.of(index))).hasSize(2);
            assertThat(node.storedFile(Digest.of(index))).exists();
            assertThat(NamesTest.names(node)).contains(NamesTest.APP + ":v1");
        }
    }

    @Test
    void aRolloutStoresWhatHasJustBypassedAFullStore() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        node.ringpull(
                "add",
                "--pin",
                Files.write(temp.resolve("large"), new byte[2 * LocalRing.MIB]).toString());
        LocalNode.write(node.config().quota("1 MiB"));
        node.ringpull("reload");
        KnownBlob layer = ring.blob(200_000);
        KnownBlob manifest = ring.image("v1", List.of(ring.blob(20), layer));
        node.get(layer);
        NamesTest.assertEnds(node.run("pull", "--everywhere", NamesTest.APP + ":v1"), 1, "raise [store] quota");
        LocalNode.write(node.config());
        node.ringpull("reload");

        node.ringpull("pull", "--everywhere", NamesTest.APP + ":v1");

        assertThat(node.storedFile(manifest.digest())).exists();
        assertThat(node.storedFile(layer.digest())).exists();
    }

    @Test
    void layersKeepTheirNameIfTheManifestIsLostRightAfterThePull() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        KnownBlob layer = ring.blob(200_000);
        KnownBlob manifest = ring.image("v1", List.of(ring.blob(20), layer));
        node.ringpull("pull", NamesTest.APP + ":v1");
        Files.delete(node.storedFile(manifest.digest()));

        node.ringpull("rm", NamesTest.APP + ":v1");

        assertThat(node.storedFile(layer.digest())).doesNotExist();
    }
}
