package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.nio.file.Path;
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
        return LocalRing.withSecret(directory);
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
        }
    }
}
