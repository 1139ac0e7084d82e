package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.transport.Await;

/** The everyday questions about all nodes. */
class FleetTest {
    private static final String IMAGE = LocalRing.REGISTRY + "/" + LocalRing.REPOSITORY + ":v1";

    @TempDir
    private Path temp;

    private static String image(LocalRing ring) {
        return ring.image("v1", List.of(ring.blob(100), ring.blob(1_000)))
                .digest()
                .toString();
    }

    private static JsonNode row(LocalNode node, String version) {
        return node.ringpull("ls", "--everywhere", "--json", IMAGE + "@" + version)
                .json()
                .at("/entries/0");
    }

    private static List<String> outages(LocalNode node) {
        return node.ringpull("ls", "--everywhere", "--json")
                .json()
                .path("entries")
                .valueStream()
                .map(entry -> entry.path("version").asText() + " "
                        + entry.path("outage").asText())
                .toList();
    }

    @Test
    void statusShowsTheFullestStoreFirst() throws Exception {
        try (LocalRing ring = LocalRing.withSecret(temp)) {
            List<LocalNode> nodes = ring.grow(2, config -> config.quota("10 MiB"));
            nodes.getLast().pull(ring.blob(3 * LocalRing.MIB));
            nodes.getLast()
                    .ringpull(
                            "add",
                            Files.write(temp.resolve("file"), new byte[LocalRing.MIB])
                                    .toString());

            assertThat(nodes.getFirst().run("status", "--everywhere").out().replaceAll(" +", " "))
                    .contains("n2 4.0 MiB (40 %) 1.0 MiB (10 %) 10.0 MiB\nn1 0 B (0 %) 0 B (0 %) 10.0 MiB");
            assertThat(nodes.getFirst()
                            .run("status", "--everywhere", "--json")
                            .json()
                            .at("/stores/1"))
                    .hasToString("{\"node\":\"n1\",\"used_bytes\":0,\"pinned_bytes\":0,\"allowed_bytes\":10485760}");
        }
    }

    @Test
    void aTagResolvesInAnOutageForAsLongAsLsSays() throws Exception {
        try (LocalRing ring = LocalRing.withSecret(temp)) {
            List<LocalNode> nodes = ring.grow(2);
            LocalNode first = nodes.getFirst();
            LocalNode second = nodes.getLast();
            String old = image(ring);
            Instant before = Instant.now();
            first.ringpull("pull", IMAGE);
            assertThat(Instant.parse(row(second, old).path("outage_until").asText()))
                    .isBetween(before.plus(Duration.ofHours(23)), Instant.now().plus(Duration.ofHours(25)));
            assertThat(first.ringpull("ls").out()).contains("TAG IN OUTAGE", " until 2");

            ring.skip(Duration.ofHours(1));
            String moved = image(ring);
            second.ringpull("pull", IMAGE);
            assertThat(outages(first)).containsExactlyInAnyOrder(old + " none", moved + " recorded");

            ring.skip(Duration.ofHours(25));
            ring.registry().stop();
            assertThat(outages(first)).containsExactlyInAnyOrder(old + " none", moved + " none");
            assertThat(second.run("pull", IMAGE).exitCode()).isNotZero();

            ring.registry().restart();
            second.ringpull("pin", IMAGE);
            ring.skip(Duration.ofHours(25));
            ring.registry().stop();
            assertThat(outages(first)).containsExactlyInAnyOrder(old + " none", moved + " pinned");
            second.ringpull("pull", IMAGE);
        }
    }

    @Test
    void theProblemsOfAnOutageEndWithoutAnotherRequest() throws Exception {
        try (LocalRing ring = LocalRing.plain(temp)) {
            ring.useTimeouts(Timeouts.STRETCHED.with(Wait.ORIGIN_RECHECK, Duration.ofMillis(100)));
            LocalNode node = ring.grow(1).getFirst();
            var _ = image(ring);
            node.ringpull("pin", IMAGE);
            var _ = image(ring);
            assertThat(node.resolve("v1").statusCode()).isEqualTo(200);
            ring.registry().stop();
            assertThat(node.resolve("v1").statusCode()).isEqualTo(200);
            assertThat(node.run("status").out()).contains("cannot download from the registry", "its pinned version");

            ring.registry().restart();

            Await.until(() -> node.run("status").out(), () -> node.run("status").exitCode() == 0);
        }
    }
}
