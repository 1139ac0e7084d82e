package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.host.containerd.MirrorClient;

/** Each delivery counts once, whichever way its bytes take. */
class DeliveredBytesTest extends HubRingFixture {
    /** Rounds down to whole MiB, which leaves out manifests and small files. */
    static long deliveredMib(LocalNode node) throws IOException, InterruptedException {
        return (long) node.metric("ringpull_delivered_bytes_total", Map.of()) / LocalRing.MIB;
    }

    private static long sentMib(LocalNode node) throws IOException, InterruptedException {
        return (long) node.metric("ringpull_mirror_sent_bytes_total", Map.of()) / LocalRing.MIB;
    }

    @Test
    void aPullAndItsFirstUseAreOneDelivery() throws Exception {
        LocalNode node = grow(1).getFirst();
        KnownBlob layer = ring.blob(LocalRing.MIB);
        ring.image("v1", List.of(ring.blob(20), layer));

        node.ringpull("pull", NamesTest.APP + ":v1");
        node.ringpull("pull", NamesTest.APP + ":v1");
        assertThat(deliveredMib(node)).isOne();
        assertThat(sentMib(node)).isZero();

        node.pull(layer);
        node.pull(layer);
        assertThat(sentMib(node)).isEqualTo(2);
        assertThat(deliveredMib(node)).isEqualTo(2);
    }

    @Test
    void eachCopyCountsAndIsSavedTraffic() throws Exception {
        LocalNode node = grow(1).getFirst();

        for (String folder : List.of("a", "b", "c", "d")) {
            node.ringpull("pull", NAME, "--to", temp.resolve(folder).toString());
        }

        assertThat(deliveredMib(node)).isEqualTo(4);
        assertThat(node.run("status").out())
                .containsPattern("saved on this node +day: +7[45] %")
                .containsPattern("space for mounts +[\\d.]+ [MGT]iB more can be mounted or pinned, limited by");
    }

    @Test
    void aCommandsRequestsToTheMirrorAreNotCountedAgain() throws Exception {
        LocalNode node = grow(1).getFirst();
        ring.registry().add(WEIGHTS);
        ring.registry().add("{}".getBytes(UTF_8));
        ring.registry().tag("v1", MountFixture.manifest(MountFixture.layer(WEIGHTS, "w", false)));
        node.ringpull("pull", LocalRing.REGISTRY + "/models/small:v1");

        Source repository =
                ImageName.parse(LocalRing.REGISTRY + "/models/small:v1").source();
        try (MirrorClient mirror = new MirrorClient(node.mirror(), true)) {
            for (int i = 0; i < 3; i++) {
                assertThat(mirror.blob(repository, Digest.of(WEIGHTS))).hasBinaryContent(WEIGHTS);
            }
        }

        node.awaitIdle();
        assertThat(sentMib(node)).isEqualTo(3);
        assertThat(deliveredMib(node)).isOne();
    }
}
