package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.LocalRing.MIB;

import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import ringpull.Slow;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Timeouts;
import ringpull.origin.OriginContract;
import ringpull.origin.hub.ModelHub;
import ringpull.transport.Await;

/** Members without a route out download through members that have one. */
@Slow
class GatewayTest extends GatewayFixture {
    private static final String IMAGE = LocalRing.REGISTRY + "/" + LocalRing.REPOSITORY + ":v1";

    @Test
    void anImageLeavesTheRegistryOnceAndIsNotStoredOnTheGateway() throws Exception {
        KnownBlob layer = ring.blob(24 * MIB + 5);
        ring.image("v1", List.of(ring.blob(300), layer, ring.blob(100_000)));
        List<LocalNode> nodes = start(inner("a"), inner("b"), inner("c"), ring.config("gate"));

        ring.atOnce(nodes.subList(0, 3), node -> node.ringpull("pull", IMAGE));

        assertThat(ring.registry().valve().sentBytes()).as(ring.traces(layer)).isLessThan(layer.sizeBytes() * 3L / 2);
        assertThat(relayed(nodes.getLast())).isGreaterThanOrEqualTo(layer.sizeBytes());
        assertThat(nodes.getLast().storedFile(layer.digest())).doesNotExist();
        assertThat(ring.traces(layer)).contains("through gate");
        nodes.getFirst().pull(layer);
        assertThat(nodes.getFirst().resolve("absent").statusCode()).isEqualTo(404);
        assertThat(nodes.getFirst().run("status").out()).doesNotContain("cannot download from the registry");
    }

    @Test
    void theFirstRequestSucceedsBehindAFirewallThatStaysSilent() throws Exception {
        KnownBlob blob = ring.blob(3 * MIB);
        try (ServerSocket silent = new ServerSocket(0, 64, InetAddress.ofLiteral("127.0.0.1"))) {
            LocalNode inner = start(
                            ring.config("a", URI.create("https://127.0.0.1:" + silent.getLocalPort())),
                            ring.config("gate"))
                    .getFirst();

            ring.whileTimePasses(() -> inner.pull(blob));
            HttpResponse<byte[]> range = inner.get(ring.blob(40 * MIB), "Range", "bytes=30000000-30000099");
            assertThat(range.statusCode()).isEqualTo(206);
            assertThat(range.body()).hasSize(100);
        }
    }

    @Test
    void aDownloadGoesOnWhenItsGatewayDies() throws Exception {
        ring.useTimeouts(Timeouts.QUICK_RING);
        KnownBlob blob = ring.blob(16 * MIB);
        List<LocalNode> nodes = start(inner("a"), ring.config("one"), ring.config("two"));
        ring.registry().valve().holdAfter(4 * MIB);
        Future<KnownBlob> pull = ring.inBackground(() -> nodes.getFirst().pull(blob));
        Await.until("a gateway to send", () -> relayed(nodes.get(1)) + relayed(nodes.get(2)) > 0);

        nodes.get(relayed(nodes.get(1)) > 0 ? 1 : 2).kill();
        ring.registry().valve().open();

        LocalRing.outcomeOf(pull);
        assertThat(relayed(ring.nodes().getLast())).isPositive();
    }

    @Test
    void aRegistryThatIgnoresRangesSendsTheBlobOnce() throws Exception {
        try (FaultyRegistry whole = new FaultyRegistry(FaultyRegistry.Illness.WHOLE)) {
            KnownBlob blob = whole.add(KnownBlob.random(1, 20 * MIB));
            LocalNode inner =
                    start(inner("a"), ring.config("gate", whole.url())).getFirst();

            inner.pull(blob);

            assertThat(whole.requests(blob.digest())).hasSize(1);
        }
    }

    @Test
    void aPublicModelLoadsAndNoTokenReachesTheGateway() throws Exception {
        byte[] weights = OriginContract.random(5 * MIB + 17);
        byte[] config = "{\"hidden_size\": 8}".getBytes(StandardCharsets.UTF_8);
        try (ModelHub hub = new ModelHub().with("model.safetensors", weights).with("config.json", config)) {
            String cutOff = "[hub]\nendpoints = ['" + nowhere + "']";
            List<LocalNode> nodes = start(
                    inner("a").more(cutOff),
                    inner("b").more(cutOff),
                    ring.config("gate").more("[hub]\nendpoints = ['" + hub.url() + "']"));
            String folder = "/hf/" + ModelHub.MODEL + "/resolve/main/";

            for (LocalNode node : nodes.subList(0, 2)) {
                assertThat(node.send("GET", "/hf/api/models/" + ModelHub.MODEL + "/revision/main")
                                .statusCode())
                        .isEqualTo(200);
                assertThat(node.send("GET", folder + "config.json", "Authorization", ModelHub.TOKEN)
                                .body())
                        .isEqualTo(config);
                assertThat(Digest.of(
                                node.send("GET", folder + "model.safetensors").body()))
                        .isEqualTo(Digest.of(weights));
            }
            nodes.getFirst().ringpull("pull", "hf://" + ModelHub.MODEL);

            // The hub would give this file to the token.
            hub.gate();
            hub.commit("f".repeat(40), "secret.json", config);
            assertThat(nodes.getFirst()
                            .send("GET", folder + "secret.json", "Authorization", ModelHub.TOKEN)
                            .statusCode())
                    .isNotEqualTo(200);
        }
    }
}
