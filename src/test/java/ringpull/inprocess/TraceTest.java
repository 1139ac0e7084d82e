package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import ringpull.cli.Ran;

/** What {@code trace} shows for an image that went past the ring. */
class TraceTest extends LocalRingFixture {
    @Test
    void imageThatNoClientRequestedIsMarked() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        KnownBlob layer = ring.blob(2_000);
        ring.image("v1", List.of(ring.blob(300), layer));
        String image = LocalRing.REGISTRY + "/" + LocalRing.REPOSITORY + ":v1";
        assertThat(node.ringpull("trace", image).out()).contains("the pull bypassed Ringpull");

        node.ringpull("pull", image);

        assertThat(node.ringpull("trace", image).out()).doesNotContain("bypassed");
    }

    @Test
    void imageOfRefusedRegistryShowsTheErrorSentToClients() throws Exception {
        LocalNode node = ring.start(ring.config("a"));
        String registry = node.address("metrics"); // loopback is refused unless it is configured
        String image = registry + "/team/app:1";
        assertThat(node.run("trace", image).exitCode()).as("before any request").isNotZero();

        assertThat(node.send("HEAD", "/v2/team/app/manifests/1?ns=" + registry).statusCode())
                .isEqualTo(404);
        Ran ran = node.run("trace", image);

        assertThat(ran.exitCode()).as(ran.err()).isZero();
        assertThat(ran.out())
                .startsWith(image + "\n")
                .contains("[[registry]]", "404 forbidden")
                .doesNotContain("sha256:");
        assertThat(node.view().problems()).anyMatch(problem -> problem.contains(registry));
        assertThat(node.metric("ringpull_problems", Map.of("kind", "origin"))).isEqualTo(1);
    }
}
