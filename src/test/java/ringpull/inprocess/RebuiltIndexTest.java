package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import ringpull.core.limits.Timeouts;
import ringpull.transport.Await;

/** A crash has damaged the index of a node with pins. */
class RebuiltIndexTest extends HubRingFixture {
    @Test
    void pinnedNamesResolveInAnOutageThatBeganBeforeTheStart() throws Exception {
        ring.useTimeouts(Timeouts.QUICK_RING);
        LocalNode before = grow(1).getFirst();
        KnownBlob layer = ring.blob(100_000);
        KnownBlob image = ring.image("v1", List.of(ring.blob(20), layer));
        before.ringpull("pin", NAME);
        before.ringpull("pin", LocalRing.REGISTRY + "/" + LocalRing.REPOSITORY + ":v1");
        before.kill();
        Files.writeString(before.config().directory().resolve("state/index/CURRENT"), "");
        hub.stop();
        ring.registry().stop();

        LocalNode node = ring.join(before.config());

        assertThat(node.config().directory().resolve("state/index.damaged")).exists();
        Await.until("the blobs are verified", () -> node.metric("ringpull_pins_incomplete", Map.of()) == 0);
        snapshot(node);
        assertThat(node.resolve("v1").body()).isEqualTo(image.bytes());
        node.pull(layer);
    }
}
