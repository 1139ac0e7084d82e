package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import ringpull.Slow;
import ringpull.api.control.TestImages;
import ringpull.cli.Ran;
import ringpull.cluster.ring.Restriction;
import ringpull.core.blob.Digest;
import ringpull.core.blob.OriginReason;
import ringpull.core.limits.Timeouts;
import ringpull.origin.hub.ModelHub;
import ringpull.transport.Await;

/** {@code holders}, {@code trace} and {@code doctor --speed} in a ring. */
@Slow
class RingQuestionsTest extends LocalRingFixture {
    private static final int MIB = LocalRing.MIB;
    private static final String IMAGE = LocalRing.REGISTRY + "/" + LocalRing.REPOSITORY + ":v1";

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.withSecret(directory);
    }

    private static long originBytes(LocalNode node, OriginReason reason) throws Exception {
        return (long) node.metric("ringpull_origin_received_bytes_total", Map.of("reason", reason.label()));
    }

    private static void assertReasonsSumUp(LocalNode node) throws Exception {
        long sum = 0;
        for (OriginReason reason : OriginReason.values()) {
            sum += originBytes(node, reason);
        }
        assertThat(sum).isEqualTo(node.fromOrigin());
    }

    private static long storedBlobs(LocalNode node) {
        return node.run("status", "--json").json().at("/store/blobs_complete").asLong(-1);
    }

    @Test
    void holdersNamesIncompleteAndDeadNodes() throws Exception {
        ring.useTimeouts(Timeouts.QUICK_RING);
        List<LocalNode> nodes = ring.grow(3);
        KnownBlob config = ring.blob(300);
        ring.image("v1", List.of(config, ring.blob(2 * MIB)));
        nodes.getFirst().ringpull("pull", IMAGE);
        nodes.get(1).pull(config);
        nodes.getLast().kill();

        Await.until(
                "the dead node and the config's second holder",
                () -> nodes.getFirst().ringpull("holders", IMAGE).out().endsWith("""
                    complete on 1 of 3 nodes
                      dead (1): n3
                      incomplete (1): n2; 2.0 MiB missing
                    """));
        JsonNode reply = nodes.getFirst().ringpull("holders", "--json", IMAGE).json();
        assertThat(reply.at("/lacking/0/missing_bytes").asLong()).isEqualTo(2 * MIB);
    }

    @Test
    void traceExplainsTheCopyFromTheOrigin() throws Exception {
        List<LocalNode> nodes = ring.grow(4);
        KnownBlob blob = ring.blob(8 * MIB);
        String digest = blob.digest().toString();
        nodes.getFirst().pull(ring.blob(MIB));
        nodes.getFirst().add(blob);
        ring.awaitHolder(nodes.getFirst(), blob);
        nodes.getFirst().ringpull("pause");
        for (LocalNode node : nodes) {
            Await.until(
                    "the pause",
                    () -> node.ring().has(Restriction.PAUSED)
                            || !node.ring().with(Restriction.PAUSED).isEmpty());
        }
        nodes.get(1).pull(blob);
        ring.awaitHolder(nodes.get(1), blob);
        nodes.get(2).pull(blob);

        assertThat(originBytes(nodes.getFirst(), OriginReason.NO_HOLDER)).isEqualTo(MIB);
        assertThat(originBytes(nodes.get(1), OriginReason.PAUSED_HOLDER))
                .as(ring.traces(blob))
                .isEqualTo(8 * MIB);
        for (LocalNode node : nodes) {
            assertReasonsSumUp(node);
        }
        assertThat(nodes.get(1).ringpull("trace", digest).out())
                .contains("paused_holder: the holders were paused (n1)");
        JsonNode source =
                nodes.get(2).ringpull("trace", "--json", digest).json().at("/sources/0");
        assertThat(source.path("name").asText()).isEqualTo("n2");
        assertThat(source.path("duration_micros").asLong()).isPositive();
        assertThat(source.path("bytes_per_second").asLong()).isPositive();
        assertThat(nodes.getLast().ringpull("trace", "--everywhere", digest).out())
                .contains("downloaded by 2 of 4 nodes", "(1.00 copies)", "no download (2): n[1,4]")
                .containsPattern("paused_holder .* 1.00 +n2 .*\\(n1\\)");
    }

    @Test
    void questionsAndRefusedCommandsLeaveNothingBehind() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        LocalNode node = nodes.getFirst();
        KnownBlob manifest = ring.image("v1", List.of(ring.blob(300), ring.blob(2_000)));
        String refused = node.address("metrics") + "/team/app:v"; // loopback is refused unless it is configured

        for (String command : List.of("holders", "trace", "ls", "rm", "unpin")) {
            assertThat(node.run(command, IMAGE).exitCode()).as(command).isEqualTo(5);
        }
        int tag = 0; // the tags have different homes
        for (String command : List.of("holders", "trace", "ls", "rm", "unpin", "pin", "pull")) {
            assertThat(node.run(command, refused + tag++).exitCode())
                    .as(command)
                    .isNotZero();
        }
        assertThat(node.run("pull", refused).err()).containsOnlyOnce("If you trust this");

        ring.awaitIdle();
        for (LocalNode each : nodes) {
            assertThat(storedBlobs(each)).isZero();
            assertThat(each.metric("ringpull_problems", Map.of("kind", "origin")))
                    .isZero();
            assertThat(each.run("trace", manifest.digest().toString()).exitCode())
                    .isEqualTo(5);
            assertThat(each.ringpull("ls", "--json").json().path("total").asInt(-1))
                    .isZero();
        }
    }

    @Test
    void administratorFindsAGatedModelOnAnotherNode() throws Exception {
        try (ModelHub hub = new ModelHub().with("a.bin", TestImages.bytes(2 * MIB, 1))) {
            hub.gate();
            List<LocalNode> nodes = ring.grow(2, config -> config.more("[hub]\nendpoints = ['" + hub.url() + "']"));
            String model = "hf://" + ModelHub.MODEL;
            Map<String, String> token = Map.of("HF_TOKEN", ModelHub.TOKEN.replace("Bearer ", ""));
            assertThat(Ran.pull(nodes.getFirst().socket(), token, model).exitCode())
                    .isZero();

            Path other = nodes.getLast().socket();
            Await.until(
                    "the holder", () -> Ran.holders(other, token, model).out().contains("complete on 1 of 2"));
            assertThat(Ran.trace(nodes.getFirst().socket(), token, model).out()).contains("a.bin", "no_holder");
            assertThat(Ran.holders(other, Map.of(), model).exitCode()).isNotZero();
            assertThat(nodes.getLast().ringpull("ls").out()).doesNotContain(ModelHub.MODEL);
        }
    }

    @Test
    void administratorFindsAPrivateImage() throws Exception {
        try (TenantRegistry registry = new TenantRegistry()) {
            byte[] weights = TestImages.bytes(2_000, 1);
            byte[] empty = "{}".getBytes(StandardCharsets.UTF_8);
            List.of(weights, empty).forEach(registry::add);
            registry.tag("v1", MountFixture.manifest(MountFixture.layer(weights, "weights", false)));
            List<LocalNode> nodes = ring.grow(
                    2,
                    config ->
                            config.more("[[registry]]\nname = 'tenants.test'\nendpoints = ['" + registry.url() + "']"));
            LocalNode puller = nodes.getFirst();
            for (String path : List.of("manifests/v1", "blobs/" + Digest.of(weights), "blobs/" + Digest.of(empty))) {
                assertThat(puller.send(
                                        "GET",
                                        "/v2/team/app/" + path + "?ns=tenants.test",
                                        "Authorization",
                                        "Bearer user")
                                .statusCode())
                        .isEqualTo(200);
            }
            String image = "tenants.test/team/app:v1";
            Path logins = Files.writeString(
                    temp.resolve("auth.json"),
                    "{\"auths\": {\"tenants.test\": {\"username\": \"ada\", \"password\": \"right\"}}}");
            Map<String, String> login = Map.of("REGISTRY_AUTH_FILE", logins.toString());

            Path other = nodes.getLast().socket();
            Await.until(
                    "the holder", () -> Ran.holders(other, login, image).out().contains("complete on 1 of 2"));
            assertThat(Ran.holders(other, Map.of(), image).exitCode()).isNotZero();
            assertThat(storedBlobs(nodes.getLast())).isZero();
            Await.until(
                    "the name, which replaces the login",
                    () -> Ran.holders(puller.socket(), Map.of(), image).out().contains("complete on 1 of 2"));
            assertThat(Ran.trace(puller.socket(), Map.of(), image).out()).contains("no_holder");
        }
    }

    @Test
    void speedTestMeasuresEachStageAndStoresNothing() throws Exception {
        List<LocalNode> nodes = ring.grow(2, config -> config.more("[limits]\ndownload = '1 MiB'"));
        LocalNode node = nodes.getFirst();

        JsonNode reply = node.ringpull("doctor", "--speed", "n2", "--json").json();

        assertThat(reply.path("stages"))
                .filteredOn(stage -> stage.path("bytes_per_second").asLong() > 0)
                .map(stage -> stage.path("name").asText())
                .contains("tcp", "hashing");
        assertThat(reply.path("limit").asText()).isNotEmpty();
        assertThat(reply.path("node").asText()).isEqualTo("n2");
        assertThat(reply.at("/reverse/stages").findValuesAsText("note"))
                .contains("from n1, with TLS", "[limits] download");
        assertThat(nodes).allMatch(each -> storedBlobs(each) == 0);
        assertThat(node.run("doctor", "--speed", "n1").exitCode()).isEqualTo(2);
        assertThat(node.run("doctor", "--speed", "n9").exitCode()).isEqualTo(5);
    }

    @Test
    void doctorShowsTheProblemsOfTheDaemonAndKeepsItsExitCode() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        String config = "--config=" + node.config().directory().resolve("ringpull.toml");
        node.ringpull("pause");
        JsonNode problems = node.run("status", "--json").json().path("problems");

        assertThat(problems).isNotEmpty();
        assertThat(node.ringpull("doctor", config, "--json").json().at("/daemon/problems"))
                .isEqualTo(problems);
        assertThat(Ran.of("doctor", config).out())
                .contains("PROBLEMS", problems.get(0).asText());

        node.stop();
        assertThat(node.ringpull("doctor", config).out()).contains("NOT checked");
    }
}
