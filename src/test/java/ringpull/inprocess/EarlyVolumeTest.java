package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.inprocess.LocalRing.outcomeOf;

import io.grpc.Status.Code;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.e2e.NeedsRoot;
import ringpull.host.os.Mounts;
import ringpull.origin.hub.ModelHub;
import ringpull.transport.Await;
import ringpull.v1.kubelet.NodePublishVolumeRequest;

/** Volumes with {@code early: "true"}. */
@NeedsRoot
@BesideOthers
class EarlyVolumeTest extends EarlyFixture {
    private NodePublishVolumeRequest.Builder early(String pod, String layout) throws IOException {
        return kubelet.volume(pod, NAME).putVolumeContext("early", "true").putVolumeContext("layout", layout);
    }

    private void awaitReady(String pod) throws InterruptedException {
        Await.until(".ready", () -> Files.exists(kubelet.target(pod).resolve(".ready")));
    }

    private void awaitNoRequests() throws IOException, InterruptedException {
        Await.until(
                "the end of the saved requests", () -> files(kubelet.requests()).isEmpty());
    }

    /** A namespace has three turns for downloads. */
    @Test
    void allReplicasAreMountedBeforeTheirOneDownloadEnds() throws Exception {
        LocalNode node = grow(1).getFirst();
        drive(node);
        List<String> pods = List.of("a", "b", "c", "d", "e");
        for (String pod : pods) {
            publish(Code.OK, early(pod, "hub-cache"));
        }
        awaitStatus(node, "volume model of Pod e (" + NAME + "): downloading, 1.0 MiB of 2.0 MiB");

        Future<String> shard = head(node, "/_mount/e", kubelet.target("e"), LAST_FILE);
        assertThat(outcomeOf(head(node, "/_mount/e", kubelet.target("e"), "config.json")))
                .isEqualTo("200 true");
        assertThat(files(kubelet.target("d").resolve(SNAPSHOT))).isEmpty();
        publish(Code.OK, early("e", "hub-cache")); // as after a restart of kubelet
        kubelet.unpublish("a");
        released.countDown();

        assertThat(outcomeOf(shard)).isEqualTo("200 true");
        awaitNoRequests();
        for (String pod : pods.subList(1, pods.size())) {
            assertComplete(kubelet.target(pod).resolve(SNAPSHOT));
            kubelet.unpublish(pod);
        }
        assertThat(leftOver(node)).isEmpty();
        assertThat(files(state(node).resolve("early-mounts"))).isEmpty();
    }

    @Test
    void aGatedVolumeSurvivesRestartsOfTheDriverAndTheDaemon() throws Exception {
        hub.gate();
        LocalNode node = grow(1).getFirst();
        drive(node);
        publish(Code.OK, early("pod", "hub-cache").putSecrets("HF_TOKEN", HUB_TOKEN));
        awaitStatus(node, "1.0 MiB of 2.0 MiB");
        Path target = kubelet.target("pod");
        assertThat(canRead(
                        1000,
                        kubelet.requests().resolve(files(kubelet.requests()).getFirst())))
                .isFalse();

        drivers.getLast().close();
        node.kill();
        node = ring.join(node.config());
        assertThat(listing(node)).as("the pin, without a driver").contains(ModelHub.COMMIT, target.toString());
        assertThat(node.run("status").out()).doesNotContain("is incomplete");
        node.kill();
        drive(node);
        node = ring.join(node.config());
        Future<String> shard = head(node, "/_mount/pod", target, LAST_FILE, TOKEN);
        assertThat(outcomeOf(head(node, "/_mount/pod", target, "config.json", TOKEN)))
                .isEqualTo("200 true");
        released.countDown();

        assertThat(outcomeOf(shard)).isEqualTo("200 true");
        assertComplete(target.resolve(SNAPSHOT));
        awaitNoRequests();
    }

    @Test
    void aLoaderThatWaitsInVainDoesNotDelayTheDaemonsStop() throws Exception {
        ring.useTimeouts(Timeouts.STRETCHED
                .with(Wait.LAZY_CLIENT, Duration.ofMillis(100))
                .with(Wait.STOP_STALL, Duration.ofMillis(500))
                .with(Wait.STOP_BRIEF, Duration.ofMillis(500)));
        LocalNode node = grow(1).getFirst();
        drive(node);
        publish(Code.OK, early("pod", "hub-cache"));
        Future<String> shard = head(node, "/_mount/pod", kubelet.target("pod"), LAST_FILE);
        Await.until(
                "the request",
                () -> Files.exists(kubelet.target("pod").resolve(SNAPSHOT).resolve("config.json")));
        drivers.getLast().close();

        Future<Boolean> stop = ring.inBackground(() -> {
            node.stop();
            return true;
        });

        Await.until("the stop", stop::isDone);
        Await.until("the end of the request", shard::isDone);
    }

    @Test
    void aFailingDownloadIsShownAndRetried() throws Exception {
        LocalNode node = grow(1).getFirst();
        drive(node);
        publish(Code.OK, early("pod", "files"));
        awaitFirstShard(node);
        hub.corrupt(7, Integer.MAX_VALUE);
        released.countDown();

        awaitStatus(node, "failing: ");
        Await.until("the metric", () -> node.metric("ringpull_volumes", Map.of("state", "failing")) == 1);
        assertThat(files(kubelet.target("pod"))).isEmpty();
        hub.corrupt(-1, 0);

        awaitReady("pod");
        assertComplete(kubelet.target("pod"));
        Await.until("the metric", () -> node.metric("ringpull_volumes", Map.of("state", "failing")) == 0);
    }

    @Test
    void afterARebootAnIncompleteVolumeIsFilledAgainAtItsVersion() throws Exception {
        LocalNode node = ring.join(withHub(ring.config("n1"), "published = ['acme/*']"));
        drive(node, "*=*");
        Path step = Files.createDirectory(temp.resolve("step"));
        Files.write(step.resolve("w"), CONFIG);
        node.ringpull("add", step.toString(), "--name=acme/m");
        NodePublishVolumeRequest.Builder complete =
                early("complete", "files").putVolumeContext("source", "ring://acme/m");
        publish(Code.OK, early("pod", "files"));
        publish(Code.OK, complete);
        Await.until("the sync of the complete folder", () -> preserved(node) == 1);
        hub.push(NEWER, "config.json", LAST);

        drivers.getLast().close();
        Mounts.detach(kubelet.target("pod"));
        Mounts.detach(kubelet.target("complete"));
        drive(node, "*=*");
        awaitNoRequests();
        publishAgain(complete);
        publishAgain(early("pod", "files"));

        assertThat(kubelet.target("complete").resolve("w")).hasBinaryContent(CONFIG);
        assertThat(files(kubelet.target("pod"))).isEmpty();
        released.countDown();
        awaitReady("pod");
        assertComplete(kubelet.target("pod"));
        Await.until("the sync of both folders", () -> preserved(node) == 2);
    }

    private static long preserved(LocalNode node) throws IOException {
        try (Stream<Path> folders = Files.list(state(node).resolve("mounts"))) {
            return folders.filter(folder -> Files.exists(folder.resolve("preserved")))
                    .count();
        }
    }

    @Test
    void aPodThatEndsDuringTheDownloadLeavesNothing() throws Exception {
        LocalNode node = grow(1).getFirst();
        drive(node);
        publish(Code.OK, early("pod", "files"));

        kubelet.unpublish("pod");

        assertThat(kubelet.target("pod")).doesNotExist();
        assertThat(files(kubelet.requests())).isEmpty();
        Await.until(
                "the release",
                () -> leftOver(node).isEmpty() && !node.run("status").out().contains("early mounts"));
    }

    @Test
    void mistakesAndRefusalsReachThePodBeforeAnythingIsMounted() throws Exception {
        hub.gate();
        LocalNode node = grow(1).getFirst();
        drive(node);

        assertThat(publish(Code.INVALID_ARGUMENT, early("pod", "files").setReadonly(false)))
                .contains("readOnly");
        assertThat(publish(Code.INVALID_ARGUMENT, early("pod", "files").putVolumeContext("early", "yes")))
                .contains("early");
        assertThat(publish(Code.PERMISSION_DENIED, early("pod", "hub-cache"))).contains("HF_TOKEN");

        assertThat(files(kubelet.requests())).isEmpty();
        assertThat(leftOver(node)).isEmpty();
    }
}
