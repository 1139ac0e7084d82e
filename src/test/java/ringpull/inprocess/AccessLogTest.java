package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;
import ringpull.demo.NodeConfig;
import ringpull.origin.hub.ModelHub;
import ringpull.transport.Await;

/** The access log of daemons in a ring. */
class AccessLogTest extends HubRingFixture {
    private static final int MIB = LocalRing.MIB;

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.secure(directory);
    }

    private NodeConfig logging(NodeConfig config) {
        return config.more("[hub]\nendpoints = ['" + hub.url()
                + "']\n[log]\naccess = true\naccess_size = '64 KiB'\naccess_backups = 1");
    }

    private static Path file(LocalNode node) {
        return node.config().directory().resolve("state/access.log");
    }

    /** A line is written after its response has ended. */
    private static JsonNode line(LocalNode node, int number) throws Exception {
        node.awaitIdle();
        List<String> lines = Files.readAllLines(file(node));
        assertThat(lines).hasSize(number);
        return new ObjectMapper().readTree(lines.getLast());
    }

    private static String summary(JsonNode line) {
        return Stream.of("method", "name", "digest", "status", "result", "bytes", "verified")
                        .map(key -> line.path(key).asText())
                        .collect(Collectors.joining(" "))
                + " " + line.path("sources").findValuesAsText("kind");
    }

    @Test
    void eachAnswerHasItsNameItsSourcesAndItsResult() throws Exception {
        LocalNode first = ring.grow(1, this::logging).getFirst();
        KnownBlob layer = ring.blob(3 * MIB);
        KnownBlob manifest = ring.image("v1", List.of(ring.blob(20), layer));
        String get = "GET " + NamesTest.APP + " " + layer.digest();

        first.send("HEAD", "/v2/team/app/manifests/v1?ns=" + LocalRing.REGISTRY);
        JsonNode head = line(first, 1);
        assertThat(summary(head)).isEqualTo("HEAD " + NamesTest.APP + ":v1 " + manifest.digest() + " 200 ok 0 null []");
        assertThat(head.path("client").asText()).isEqualTo("127.0.0.1");
        assertThat(Instant.parse(head.path("time").asText()))
                .isBetween(Instant.now().minusSeconds(120), Instant.now());

        first.get(layer, "Range", "bytes=0-99");
        assertThat(summary(line(first, 2))).isEqualTo(get + " 206 ok 100 range [origin]");
        first.get(layer);
        assertThat(summary(line(first, 3))).isEqualTo(get + " 200 ok " + 3 * MIB + " digest [origin]");
        ring.awaitHolder(first, layer);
        first.get(layer);
        assertThat(summary(line(first, 4))).isEqualTo(get + " 200 ok " + 3 * MIB + " digest [store]");
        first.resolve("absent");
        assertThat(summary(line(first, 5))).isEqualTo("GET " + NamesTest.APP + ":absent null 404 not_found 0 null []");

        LocalNode second = ring.grow(1, this::logging).getFirst();
        ring.awaitHolder(first, layer);
        ring.registry().stop();
        second.get(layer);
        assertThat(line(second, 1).path("sources").toString())
                .isEqualTo("[{\"kind\":\"peer\",\"name\":\"n1\",\"bytes\":" + 3 * MIB + "}]");
    }

    @Test
    void aBlobThatIsStreamedPastAFullStoreAndAClientThatHangsUpAreLogged() throws Exception {
        LocalNode node = ring.grow(1, config -> logging(config).quota("8 MiB")).getFirst();
        node.get(ring.blob(9 * MIB));
        assertThat(summary(line(node, 1))).endsWith(" 200 ok " + 9 * MIB + " digest [origin]");

        ring.registry().valve().holdAfter(2 * MIB + MIB / 2);
        try (Socket client = new Socket(node.mirror().getHost(), node.mirror().getPort())) {
            client.setSoTimeout((int) LocalRing.CEILING.toMillis());
            client.getOutputStream()
                    .write(("GET " + ring.blob(6 * MIB).path(LocalRing.REPOSITORY) + "?ns=" + LocalRing.REGISTRY
                                    + " HTTP/1.1\r\nHost: h\r\n\r\n")
                            .getBytes(StandardCharsets.US_ASCII));
            assertThat(client.getInputStream().readNBytes(2 * MIB)).hasSize(2 * MIB);
        }
        Await.until(
                "the end of the response", () -> Files.readAllLines(file(node)).size() == 2);
        ring.registry().valve().open();
        assertThat(summary(line(node, 2))).matches(".* 200 hung_up \\d+ pending \\[origin]");
    }

    @Test
    void noTokenIsLogged() throws Exception {
        hub.gate();
        LocalNode node = ring.grow(1, this::logging).getFirst();
        node.send("GET", AT_COMMIT + "weights/model.safetensors", TOKEN);
        assertThat(summary(line(node, 1)))
                .startsWith("GET " + NAME + "@" + ModelHub.COMMIT + "/weights/model.safetensors " + Digest.of(WEIGHTS)
                        + " 200 ok");

        assertThat(node.send("GET", API + "?" + "hush".repeat(500), TOKEN).statusCode())
                .isEqualTo(200);
        node.send(
                "GET",
                "/v2/team/app/manifests/v1?token=hush&ns=" + LocalRing.REGISTRY,
                "Authorization",
                "Bearer hush",
                "Cookie",
                "a=hush");
        node.send("GET", "/hf/_xet/xorbs/" + "ab".repeat(32) + "/0");
        node.send("GET", "/hush", "User-Agent", "a \"quoted\" agent");
        assertThat(line(node, 5).path("agent").asText()).isEqualTo("a \"quoted\" agent");
        assertThat(Files.readString(file(node)))
                .doesNotContain("hush", "abababab", ModelHub.TOKEN.replace("Bearer ", ""));
    }

    @Test
    void theLogIsRotatedAndAFailureIsAProblemThatStopsNoPull() throws Exception {
        LocalNode node = ring.grow(1, this::logging).getFirst();
        for (int request = 0; request < 120; request++) {
            node.send("GET", "/v2/", "User-Agent", "a".repeat(1_000));
        }
        assertThat(Files.size(Path.of(file(node) + ".1"))).isBetween(60L << 10, 64L << 10);
        assertThat(Path.of(file(node) + ".2")).doesNotExist();
        assertThat(node.run("status").out()).doesNotContain("access log");
        node.stop();

        Files.delete(file(node));
        Files.createDirectory(file(node));
        LocalNode again = ring.join(node.config());
        again.pull(ring.blob(MIB));
        Await.until("the problem", () -> again.run("status").out().contains("the access log is incomplete"));
    }

    @Test
    void itIsOffByDefault() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        node.pull(ring.blob(MIB));
        node.stop();
        assertThat(file(node)).doesNotExist();
    }
}
