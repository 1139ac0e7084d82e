package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.origin.OriginContract;
import ringpull.origin.hub.ModelHub;

/** A fault of one node, one layer or one link does not stop requests that would succeed. */
class NarrowPausesTest extends HubRingFixture {
    /** Longer than any command waits. */
    private static final String RETRY_AFTER = "7200";

    /** Refuses the requests whose URL contains one of its words. */
    private static final class Refusing extends BlobRegistry {
        final Set<String> words = ConcurrentHashMap.newKeySet();
        private final int status;

        Refusing(int status) throws IOException {
            this.status = status;
        }

        @Override
        protected void answer(HttpExchange exchange) throws IOException {
            if (words.stream().anyMatch(exchange.getRequestURI().toString()::contains)) {
                exchange.getResponseHeaders().set("Retry-After", RETRY_AFTER);
                exchange.sendResponseHeaders(status, -1);
            } else {
                super.answer(exchange);
            }
        }

        String table() {
            return "[[registry]]\nname = '" + url().getAuthority() + "'\nendpoints = ['" + url() + "']";
        }

        Digest push(String tag, int layerBytes) {
            Digest layer = add(OriginContract.random(layerBytes));
            tag(tag, """
                {"schemaVersion": 2, "mediaType": "%s",
                 "config": {"mediaType": "application/vnd.oci.empty.v1+json", "digest": "%s", "size": 2},
                 "layers": [{"mediaType": "application/octet-stream", "digest": "%s", "size": %d}]}
                """.formatted(MANIFEST_TYPE, add("{}".getBytes(UTF_8)), layer, layerBytes)
                    .getBytes(UTF_8));
            return layer;
        }
    }

    @Test
    void aLimitedHomeDoesNotStopTheLoadsOfOtherNodes() throws Exception {
        for (int i = 0; i < 24; i++) {
            hub.with("file-" + i, OriginContract.random(100 + i));
        }
        try (ModelHub limited = new ModelHub()) {
            limited.rule(exchange -> {
                exchange.getResponseHeaders().set("RateLimit", "\"resolvers\";r=0;t=290");
                exchange.sendResponseHeaders(429, -1);
                return true;
            });
            var _ = ring.grow(1, config -> config.more("[hub]\nendpoints = ['" + limited.url() + "']"));

            snapshot(grow(1).getLast());

            assertThat(limited.requests())
                    .as("two for files, two for the API and two for downloads")
                    .hasSizeBetween(1, 6);
        }
    }

    /** A home reads a small layer, and a swarm a large one. */
    @ParameterizedTest
    @ValueSource(ints = {20_000, 2 * LocalRing.MIB})
    void aBrokenLayerStopsOnlyItself(int layerBytes) throws Exception {
        try (Refusing registry = new Refusing(503)) {
            Digest broken = registry.push("old", layerBytes);
            var _ = registry.push("new", layerBytes + 1);
            registry.words.add(broken.hex());
            List<LocalNode> nodes = ring.grow(3, config -> config.more(registry.table()));
            String name = registry.url().getAuthority() + "/team/app:";

            for (LocalNode node : nodes) {
                assertThat(node.run("pull", name + "old").err()).contains("503");
            }

            assertThat(registry.downloads(broken)).hasSizeBetween(2, 3);
            for (LocalNode node : nodes) {
                Ran ran = node.run("pull", name + "new");
                assertThat(ran.exitCode()).as(ran.toString()).isZero();
            }
        }
    }

    private Ran download(LocalNode node, Refusing server, Digest file, String token) {
        return node.run("pull", server.url() + "/" + file + "?token=" + token, "--to=" + temp.resolve(token));
    }

    @Test
    void limitedLinksStopOnlyTheLinksWithTheirCredential() throws Exception {
        try (Refusing server = new Refusing(429)) {
            server.words.add("token=limited");
            LocalNode node = ring.grow(1, config -> config.more(server.table())).getFirst();
            List<Digest> files = List.of(server.add(new byte[1]), server.add(new byte[2]), server.add(new byte[3]));

            for (Digest file : files) {
                assertThat(download(node, server, file, "limited").err())
                        .contains(server.url().getAuthority(), "429");
            }
            assertThat(server.requests(files.getLast())).isEmpty();

            Ran other = download(node, server, files.getFirst(), "other");
            assertThat(other.exitCode()).as(other.toString()).isZero();
        }
    }
}
