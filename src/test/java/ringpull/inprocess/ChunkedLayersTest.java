package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.google.common.util.concurrent.Uninterruptibles;
import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.LongRun;
import ringpull.Slow;
import ringpull.cluster.home.HomeClient;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.core.limits.Timeouts;
import ringpull.fetch.chunked.SampleLayer;
import ringpull.fetch.chunked.SampleLayer.File;
import ringpull.transport.Await;

/** New versions of a zstd:chunked layer, in which one file of ten has changed. */
@Slow
class ChunkedLayersTest extends ChunkedFixture {
    private static final byte[] OLD = version(0, UnaryOperator.identity());
    private static final byte[] NEW = version(1, UnaryOperator.identity());

    private static byte[] version(int number, UnaryOperator<String> damage) {
        return SampleLayer.of(
                IntStream.range(0, 10)
                        .mapToObj(i -> File.random("f" + i, i == 4 ? 100 + number : i, 3, 150_000))
                        .toList(),
                1,
                damage);
    }

    private long sent() {
        return ring.registry().valve().sentBytes();
    }

    @Test
    void theRingReadsTheMissingRangesOnceWithABaseThatOnlyAnotherNodeHas() throws Exception {
        List<LocalNode> nodes = ring.grow(4);
        pullBase(nodes.getFirst(), publish("v1", OLD));
        KnownBlob layer = publish("v2", NEW);
        long before = sent();

        ring.atOnce(nodes.subList(1, 4), node -> pullThroughMirror(node, "v2", layer));

        assertThat(sent() - before).as(ring.traces(layer)).isLessThan(NEW.length / 6);
        assertThat(ring.atOnce(nodes, ChunkedFixture::reused))
                .filteredOn(bytes -> bytes > 0)
                .hasSize(1);
    }

    @Test
    void pullTraceAndTheMetricShowTheReusedBytesAlsoAfterARestart() throws Exception {
        LocalNode first = ring.grow(1).getFirst();
        pullBase(first, publish("v1", OLD));
        first.stop();
        LocalNode node = ring.join(first.config());
        KnownBlob layer = publish("v2", NEW);

        JsonNode pulled = node.ringpull("pull", "--json", image("v2")).json();

        long reused = pulled.path("bytes_reused").asLong();
        assertThat(reused)
                .as(ring.traces(layer))
                .isBetween(9 * 450_000L, NEW.length - 450_000L)
                .isEqualTo(reused(node));
        assertThat(pulled.path("bytes_here").asLong()).isZero();
        assertThat(node.ringpull("trace", layer.digest().toString()).out())
                .contains("reused", Digest.of(OLD).brief());
        publish("v3", version(2, UnaryOperator.identity()));
        assertThat(node.ringpull("pull", image("v3")).out()).contains("reused from older versions");
    }

    @Test
    void otherLayersAndOtherRepositoriesCostNoExtraRequest() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        KnownBlob base = publish("v1", OLD);
        pullBase(node, base);
        ring.registry().valve().open();
        KnownBlob ordinary = publish(ring.registry(), "v2", "other", NEW);
        KnownBlob elsewhere = publish("v3", version(2, UnaryOperator.identity()));

        node.ringpull("pull", image("v2"));
        node.ringpull("pull", LocalRing.REGISTRY + "/team/other:v3");

        for (KnownBlob layer : List.of(base, ordinary, elsewhere)) {
            assertThat(ring.registry().requests(layer.digest())).hasSize(1);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aWrongBaseHereOrOnALyingMemberEndsInOneDownloadForTheRing(boolean isOnMember) throws Exception {
        List<LocalNode> nodes = ring.grow(isOnMember ? 3 : 1);
        KnownBlob base = publish("v1", OLD);
        pullBase(nodes.getFirst(), base);
        Path stored = nodes.getFirst().storedFile(base.digest());
        assertThat(stored.toFile().setWritable(true)).isTrue();
        try (FileChannel file = FileChannel.open(stored, StandardOpenOption.WRITE)) {
            file.write(ByteBuffer.allocate(100), 5000);
        }
        KnownBlob layer = publish("v2", NEW);
        long before = sent();
        List<LocalNode> pullers = nodes.subList(isOnMember ? 1 : 0, nodes.size());

        ring.atOnce(pullers, node -> pullThroughMirror(node, "v2", layer));

        assertThat(pullers.stream().flatMap(node -> details(node, layer, "fallback").stream()))
                .as(ring.traces(layer))
                .filteredOn(detail -> detail.startsWith("downloading the whole blob"))
                .hasSize(1);
        assertThat(sent() - before).as(ring.traces(layer)).isLessThan(2L * NEW.length);
        assertThat(ring.atOnce(nodes, ChunkedFixture::reused)).containsOnly(0L);
    }

    @ParameterizedTest
    @CsvSource({"true, do not match their digest", "false, unusable table of contents"})
    void aFalseOrDamagedTableOfContentsEndsInTheRightBytes(boolean isFalse, String reason) throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        pullBase(node, publish("v1", OLD));
        UnaryOperator<String> lie = json -> json.replace(firstPart(101), firstPart(100));
        KnownBlob layer = publish("v2", version(1, isFalse ? lie : json -> json.substring(0, json.length() / 2)));

        pullThroughMirror(node, "v2", layer);

        assertThat(details(node, layer, "fallback")).singleElement().asString().contains(reason);
    }

    private static String firstPart(long seed) {
        return Digest.of(File.random("", seed, 1, 150_000).parts().getFirst()).hex();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    @LongRun
    void anotherNodeRebuildsTheLayerIfTheFirstOneDies(boolean isHome) throws Exception {
        ring.useTimeouts(Timeouts.QUICK_RING);
        List<LocalNode> nodes = new ArrayList<>(ring.grow(3));
        KnownBlob layer = publish("v2", NEW);
        Source key = new Source.Url(Digest.of(layer.digest().bytes()).hex());
        LocalNode home = ring.home(HomeClient.rendezvousKey(new ImageName(key, "rebuild")));
        Collections.swap(nodes, nodes.indexOf(home), isHome ? 2 : 1);
        pullBase(nodes.getFirst(), publish("v1", OLD));
        ring.atOnce(nodes, node -> node.resolve("v2"));
        ring.registry().valve().holdAfter(0);
        var _ = ring.inBackground(() -> nodes.getLast().get(layer));
        Await.until(
                "the rebuild", () -> !ring.registry().requests(layer.digest()).isEmpty());
        nodes.getLast().kill();
        ring.registry().valve().open();
        slow(ring.registry());

        nodes.getFirst().pull(layer);

        assertThat(reused(nodes.getFirst())).as(ring.traces(layer)).isPositive();
    }

    @Test
    @LongRun
    void theLayerIsDownloadedIfOtherNodesAreNoFasterThanTheRegistry() throws Exception {
        LocalNode holder = ring.grow(1).getFirst();
        LocalNode node = ring.grow(1, config -> config.more("[limits]\ndownload = '1 MiB/s'"))
                .getFirst();
        pullBase(holder, publish("v1", OLD));
        ring.registry().valve().limit(12 << 20);
        KnownBlob layer = publish("v2", NEW);

        pullThroughMirror(node, "v2", layer);

        assertThat(details(node, layer, "rebuild"))
                .as(ring.traces(layer))
                .singleElement()
                .asString()
                .startsWith("skipped");
        assertThat(reused(node)).isZero();
    }

    @Test
    @LongRun
    void aClientIsKeptAliveDuringALongRebuild() throws Exception {
        ring.close();
        ring = LocalRing.secure(Files.createDirectory(temp.resolve("secure")));
        CountDownLatch keptAlive = new CountDownLatch(2);
        try (BlobRegistry registry = new BlobRegistry(ring.registry().certificate()) {
            @Override
            protected void send(byte[] bytes, int from, OutputStream body) throws IOException {
                if (bytes.length == 64 << 10) {
                    keptAlive.countDown();
                } else if (from == NEW.length - 64) {
                    var _ = Uninterruptibles.awaitUninterruptibly(keptAlive, LocalRing.CEILING);
                }
                super.send(bytes, from, body);
            }
        }) {
            // The registry has a quarter of body_wait for each keep-alive piece.
            LocalNode node = ring.join(
                    ring.config("a", registry.url()).more("[handoff]\nheader_wait = '4 s'\nbody_wait = '5 s'"));
            publish(registry, "v1", ANNOTATION, OLD);
            KnownBlob layer = publish(registry, "v2", ANNOTATION, NEW);
            node.ringpull("pull", image("v1"));
            awaitList(node);
            slow(registry);
            Await.until("the manifest", () -> node.resolve("v2").statusCode() == 200);

            assertThat(Arrays.equals(node.get(layer).body(), NEW))
                    .as(ring.traces(layer))
                    .isTrue();
            node.awaitIdle();

            assertThat(keptAlive.getCount()).isZero();
            assertThat(reused(node)).as(ring.traces(layer)).isPositive();
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aRegistryMayIgnoreRangesOrLimitRequests(boolean limits) throws Exception {
        AtomicInteger ranges = new AtomicInteger();
        try (BlobRegistry registry = new BlobRegistry() {
            @Override
            protected String range(HttpExchange exchange) {
                return limits ? super.range(exchange) : "";
            }

            @Override
            protected void answer(HttpExchange exchange) throws IOException {
                if (!range(exchange).isEmpty() && ranges.incrementAndGet() == 3) {
                    exchange.getResponseHeaders().set("Retry-After", "1");
                    exchange.sendResponseHeaders(429, -1);
                } else {
                    super.answer(exchange);
                }
            }
        }) {
            LocalNode node = ring.join(ring.config("a", registry.url()));
            publish(registry, "v1", ANNOTATION, OLD);
            node.ringpull("pull", image("v1"));
            awaitList(node);
            if (limits) {
                slow(registry);
            }
            pullThroughMirror(node, "v2", publish(registry, "v2", ANNOTATION, NEW));
            assertThat(reused(node) > 0).isEqualTo(limits);

            registry.valve().open();
            KnownBlob next = publish(registry, "v3", ANNOTATION, version(2, UnaryOperator.identity()));
            pullThroughMirror(node, "v3", next);
            assertThat(registry.requests(next.digest())).hasSize(limits ? 1 : 2);
        }
    }

    @Test
    void aPrivateLayerIsABaseOnlyInItsOwnRepository() throws Exception {
        try (BlobRegistry registry = new PrivateRegistry()) {
            LocalNode holder = ring.join(ring.config("a", registry.url()));
            LocalNode node = ring.join(ring.config("b", registry.url()));
            KnownBlob base = publish(registry, "v1", ANNOTATION, OLD);
            KnownBlob same = publish(registry, "v2", ANNOTATION, NEW);
            KnownBlob other = publish(registry, "v3", ANNOTATION, version(2, UnaryOperator.identity()));
            pullWithToken(holder, LocalRing.REPOSITORY, "v1", base);
            awaitList(holder);
            slow(registry);

            pullWithToken(holder, "team/other", "v3", other);
            pullWithToken(node, LocalRing.REPOSITORY, "v2", same);

            assertThat(reused(holder)).isZero();
            assertThat(reused(node)).as(ring.traces(same)).isGreaterThan(NEW.length / 2);
        }
    }

    private static void pullWithToken(LocalNode node, String repository, String tag, KnownBlob layer) throws Exception {
        String query = "?ns=" + LocalRing.REGISTRY;
        String manifest = "/v2/" + repository + "/manifests/" + tag + query;
        assertThat(node.send("GET", manifest).statusCode()).isEqualTo(401);
        assertThat(node.send("GET", manifest, "Authorization", PrivateRegistry.TOKEN)
                        .statusCode())
                .isEqualTo(200);
        byte[] body = node.send("GET", layer.path(repository) + query, "Authorization", PrivateRegistry.TOKEN)
                .body();
        assertThat(Arrays.equals(body, layer.bytes())).isTrue();
        node.awaitIdle();
    }

    /** Accepts one token, which its token server gives to nobody. */
    private static final class PrivateRegistry extends BlobRegistry {
        static final String TOKEN = "Bearer client";

        PrivateRegistry() throws IOException {}

        @Override
        protected void answer(HttpExchange exchange) throws IOException {
            if (TOKEN.equals(exchange.getRequestHeaders().getFirst("Authorization"))) {
                super.answer(exchange);
            } else {
                exchange.getResponseHeaders()
                        .set("WWW-Authenticate", "Bearer realm=\"" + url() + "/token\",service=\"test\"");
                exchange.sendResponseHeaders(401, -1);
            }
        }
    }
}
