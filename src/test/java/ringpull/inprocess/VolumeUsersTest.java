package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.grpc.Status.Code;
import java.nio.file.Files;
import java.util.List;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.e2e.NeedsRoot;
import ringpull.origin.hub.ModelHub;
import ringpull.transport.Await;

/** {@code ringpull ls --mounts} names the Pods of all nodes. */
@NeedsRoot
@BesideOthers
class VolumeUsersTest extends CsiFixture {
    private static JsonNode mounts(LocalNode node) {
        return node.ringpull("ls", "--mounts", "--everywhere", "--json").json().path("mounts");
    }

    private static void awaitPods(LocalNode node, String... pods) throws InterruptedException {
        Await.until(
                () -> mounts(node).toString(),
                () -> mounts(node).findValuesAsText("pod").equals(List.of(pods)));
    }

    @Test
    void anotherNodeListsThePodsAlsoAfterARestartOfTheDriver() throws Exception {
        try (LocalRing own = LocalRing.withSecret(Files.createDirectory(temp.resolve("r")))) {
            List<LocalNode> nodes = own.grow(2, config -> withHub(config, ""));
            LocalNode asking = nodes.getLast();
            drive(nodes.getFirst());
            for (String uid : List.of("a", "b")) {
                publish(
                        Code.OK,
                        kubelet.volume(uid, NAME).putVolumeContext("csi.storage.k8s.io/pod.name", "server-" + uid));
            }
            awaitPods(asking, "server-a", "server-b");
            JsonNode first = mounts(asking).get(0);

            assertThat(first.path("waited_seconds").asDouble()).isPositive();
            assertThat(asking.ringpull("ls", "--mounts", "--everywhere", NAME + "@" + ModelHub.COMMIT)
                            .out()
                            .replaceAll(" +", " "))
                    .containsPattern("n1 volume model of Pod team-a/server-a " + NAME + " "
                            + ModelHub.COMMIT.substring(0, 12) + " \\d+ s");
            assertThat(asking.ringpull("ls", "--mounts", "--json").json().path("mounts"))
                    .isEmpty();
            assertThat(asking.run("ls", "--mounts", "--everywhere", "hf://org/absent")
                            .exitCode())
                    .isEqualTo(5);
            assertThat(StatusPageTest.awaitText(nodes.getFirst(), "in 2 Pods")).doesNotContain("server-a", "team-a");

            drive(nodes.getFirst());
            kubelet.unpublish("b");
            publish(Code.OK, kubelet.volume("server-c", NAME));

            awaitPods(asking, "server-a", "server-c");
            assertThat(mounts(asking).get(0)).isEqualTo(first);
            drivers.getLast().close();
        }
    }
}
