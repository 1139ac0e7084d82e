package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.LocalRing.MIB;
import static ringpull.inprocess.NamesTest.APP;
import static ringpull.inprocess.NamesTest.assertEnds;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import ringpull.api.control.TestImages;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.demo.NodeConfig;
import ringpull.origin.hub.ModelHub;
import ringpull.transport.Await;

/** {@code ringpull reload}. */
class ReloadCommandTest extends LocalRingFixture {
    private static Ran reload(LocalNode node, NodeConfig config) throws IOException {
        LocalNode.write(config);
        return node.run("reload");
    }

    private static String hubAt(ModelHub hub) {
        return "[hub]\nendpoints = ['" + hub.url() + "']";
    }

    private static NodeConfig withRegistry(NodeConfig config, URI endpoint, Optional<Path> ca) {
        var table =
                new NodeConfig.Registry(LocalRing.REGISTRY, List.of(endpoint), Optional.empty(), Optional.empty(), ca);
        return NodeConfig.first(config.directory(), config.name(), List.of(table))
                .quota("90 %")
                .peer(config.peer());
    }

    @Test
    void aTransferContinuesWhileItsRegistryAndItsLimitAreReplaced() throws Exception {
        LocalNode node = ring.grow(1, config -> config.more("[limits]\norigin = '1 MiB'"))
                .getFirst();
        KnownBlob running = ring.blob(24 * MIB);
        Future<byte[]> pull = ring.inBackground(() -> node.get(running).body());
        Await.until("the download to begin", () -> node.fromOrigin() > 0);
        try (BlobRegistry other = new BlobRegistry()) {
            KnownBlob later = other.add(KnownBlob.random(99, MIB));
            assertThat(pull.isDone()).isFalse();

            assertEnds(
                    reload(node, withRegistry(node.config(), other.url(), Optional.empty())),
                    0,
                    "[limits] origin",
                    "[[registry]]");

            assertThat(pull.get(15, TimeUnit.SECONDS)).isEqualTo(running.bytes());
            node.pull(later);
        }
        assertThat(ring.registry().requests(running.digest())).hasSize(1);
    }

    @Test
    void aBadFileChangesNothingAndOtherKeysAreNamed() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        double limit = node.metric("ringpull_store_limit_bytes", Map.of());
        NodeConfig small = node.config().quota("2 MiB");

        assertEnds(
                reload(node, small.more("[limits]\nuplod = 0")), 1, "nothing has changed", "ringpull.toml:", "upload?");
        NodeConfig noCa = withRegistry(small, URI.create("https://127.0.0.1:9"), Optional.of(temp.resolve("none.pem")));
        assertEnds(reload(node, noCa.quota("2 MiB")), 1, "nothing has changed", "none.pem");
        assertThat(node.metric("ringpull_store_limit_bytes", Map.of())).isGreaterThan(limit / 2);
        node.pull(ring.blob(MIB));

        assertEnds(
                reload(node, small.rack("r2")), 3, "applied [store] quota", "restart the daemon to apply [node] rack");
        assertThat(node.metric("ringpull_store_limit_bytes", Map.of())).isEqualTo(2 * MIB);
    }

    @Test
    void aNewSeedJoinsTheRing() throws Exception {
        LocalNode first = ring.start(ring.config("a"));
        LocalNode second = ring.start(ring.config("b"));

        assertEnds(reload(second, second.config().joining(first.control())), 0, "[ring] seeds");

        ring.awaitSettled();
    }

    @Test
    void prefetchAndHubFollowTheFile() throws Exception {
        KnownBlob layer = ring.blob(MIB);
        ring.image("v1", List.of(ring.blob(20), layer));
        byte[] weights = TestImages.bytes(2 * MIB, 1);
        LocalNode node = ring.grow(1).getFirst();
        assertEnds(reload(node, node.config().more("[prefetch]\nimages = ['" + APP + ":v1']")), 0, "[prefetch] images");
        Await.until("the image", () -> Files.exists(node.storedFile(layer.digest())));

        try (ModelHub hub = new ModelHub().with("a.bin", weights)) {
            String tables = "[prefetch]\nmodels = ['hf://" + ModelHub.MODEL + "']\n" + hubAt(hub);
            assertEnds(reload(node, node.config().more(tables)), 0, "[hub] endpoints");

            Await.until("the model", () -> Files.exists(node.storedFile(Digest.of(weights))));
        }
        assertThat(NamesTest.ls(node).stream()
                        .filter(entry -> !entry.path("pinned_by").isEmpty()))
                .map(entry -> entry.path("name").asText())
                .containsExactly("hf://" + ModelHub.MODEL);
    }
}
