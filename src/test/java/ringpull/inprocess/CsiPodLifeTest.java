package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Status;
import io.grpc.Status.Code;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.core.blob.Digest;
import ringpull.core.tar.TestTar;
import ringpull.e2e.NeedsRoot;
import ringpull.host.os.Mounts;
import ringpull.origin.OriginContract;
import ringpull.origin.hub.ModelHub;
import ringpull.transport.Await;
import ringpull.v1.kubelet.NodePublishVolumeRequest;
import ringpull.volume.mount.MountTable;

/** A volume from its Pod's start, through reboots, to its end. */
@NeedsRoot
@BesideOthers
class CsiPodLifeTest extends CsiFixture {
    private static final String ARTIFACT = LocalRing.REGISTRY + "/models/small:v1";
    private static final byte[] NEWER = "newer".getBytes(UTF_8);

    private void tag(byte[] content) {
        Stream.of(content, "{}".getBytes(UTF_8)).forEach(ring.registry()::add);
        ring.registry().tag("v1", manifest(layer(content, "w", false)));
    }

    private static List<Path> preserved(LocalNode node) throws IOException {
        try (Stream<Path> folders = Files.list(state(node).resolve("mounts"))) {
            return folders.map(folder -> folder.resolve("preserved"))
                    .filter(Files::exists)
                    .toList();
        }
    }

    @Test
    void aVolumeKeepsItsVersionAcrossReboots() throws Exception {
        try (WebServer web = new WebServer()) {
            web.file = CONFIG;
            tag(CONFIG);
            LocalNode node = ring.join(withHub(ring.config("n1"), "[[registry]]\nname = '" + web.host() + "'"));
            Path added = Files.createDirectory(temp.resolve("added"));
            Files.write(added.resolve("w"), CONFIG);
            node.ringpull("add", added.toString(), "--name=team/m");
            drive(node, "*=*");
            String url = "http://" + web.host() + "/data.bin";
            Map<String, String> sources =
                    Map.of("model", NAME, "artifact", ARTIFACT, "published", "ring://team/m", "url", url);
            Map<String, String> files =
                    Map.of("model", "config.json", "artifact", "w", "published", "w", "url", "data.bin");
            for (String pod : sources.keySet()) {
                publish(Code.OK, kubelet.volume(pod, sources.getOrDefault(pod, "")));
            }
            assertThat(listing(node)).contains(ModelHub.COMMIT);
            Await.until("the sync of the folders", () -> preserved(node).size() == sources.size());

            hub.commit("f".repeat(40), "config.json", NEWER);
            tag(NEWER);
            web.file = NEWER;
            Files.write(added.resolve("w"), NEWER);
            node.ringpull("add", added.toString(), "--name=team/m");

            drivers.getLast().close();
            for (String pod : sources.keySet()) {
                Mounts.detach(kubelet.target(pod));
            }
            drive(node, "*=*");
            kubelet.unpublish("none"); // waits for a sweep
            int requests = hub.requests().size();
            for (String pod : sources.keySet()) {
                publishAgain(kubelet.volume(pod, sources.getOrDefault(pod, "")));
                assertThat(kubelet.target(pod).resolve(files.getOrDefault(pod, "")))
                        .hasBinaryContent(CONFIG);
            }
            assertThat(hub.requests()).hasSize(requests);

            // A power cut before the folders were synced.
            kubelet.unpublish("none"); // no sweep is running after this
            drivers.getLast().close();
            for (String pod : sources.keySet()) {
                Mounts.detach(kubelet.target(pod));
                Files.delete(kubelet.target(pod)); // ends its copies in other mount namespaces too
                Files.createDirectory(kubelet.target(pod));
            }
            for (Path marker : preserved(node)) {
                Files.delete(marker);
            }
            node.stop();
            hub.commit(ModelHub.COMMIT, "config.json", CONFIG); // this hub knows only one commit
            drive(ring.join(node.config()), "*=*");
            for (String pod : List.of("model", "artifact", "published")) {
                publishAgain(kubelet.volume(pod, sources.getOrDefault(pod, "")));
                assertThat(kubelet.target(pod).resolve(files.getOrDefault(pod, "")))
                        .hasBinaryContent(CONFIG);
            }
            assertThat(hub.requests().stream().skip(requests))
                    .isNotEmpty()
                    .noneMatch(request -> request.contains("/main"));
            // A final error would make kubelet delete what it needs to end this Pod.
            Status changed = kubelet.publish(kubelet.volume("url", url));
            assertThat(changed.getCode()).isEqualTo(Code.UNAVAILABLE);
            assertThat(changed.getDescription()).contains(Digest.of(CONFIG).toString(), "delete the Pod");
            assertThat(kubelet.target("url")).isEmptyDirectory();

            // Another Pod of the same PersistentVolume gets the current version.
            publish(Code.OK, kubelet.volume("next", url).setVolumeId("csi-url"));
            assertThat(kubelet.target("next").resolve("data.bin")).hasBinaryContent(NEWER);
        }
    }

    @Test
    void aFolderOfAnImageIsMountedAgain() throws Exception {
        var _ = TestImage.push(
                ring.registry(), "v1", new TestTar().file("etc/other", "x").file("models/w", "weights"));
        drive(grow(1).getFirst());
        NodePublishVolumeRequest.Builder volume = kubelet.volume("a", ARTIFACT).putVolumeContext("path", "/models");
        publish(Code.OK, volume);
        assertThat(files(kubelet.target("a"))).containsExactly("w");

        kubelet.unpublish("none"); // waits for the sync
        Mounts.detach(kubelet.target("a"));
        kubelet.unpublish("none");
        ring.registry().valve().holdAnswers();
        publishAgain(volume);
        assertThat(kubelet.target("a").resolve("w")).hasContent("weights");
        ring.registry().valve().open();
    }

    /** Ends an open call as the end of its Pod does, and returns the answer. */
    private Status progress(String pod) throws Exception {
        NodePublishVolumeRequest.Builder volume = kubelet.volume(pod, ARTIFACT);
        Future<Status> open = ring.inBackground(() -> kubelet.publish(volume));
        Await.until("the call", () -> Files.deleteIfExists(kubelet.target(pod)) || open.isDone());
        return LocalRing.outcomeOf(open);
    }

    private static void awaitVolumes(LocalNode node, String state, int count) throws Exception {
        Await.until(
                count + " " + state + " volumes",
                () -> node.metric("ringpull_volumes", Map.of("state", state)) == count);
    }

    @Test
    void aDownloadDoesNotKeepItsPodFromEnding() throws Exception {
        tag(OriginContract.random(LocalRing.MIB));
        LocalNode node = grow(1).getFirst();
        drive(node);
        ring.registry().valve().holdAfter(100_000);
        for (String pod : List.of("ends", "stays")) {
            assertThat(progress(pod).getCode()).as("kubelet takes it as final").isEqualTo(Code.FAILED_PRECONDITION);
        }
        awaitVolumes(node, "waiting", 2);

        assertThat(succeeds("rm", "-r", temp + "/k/pods/ends")).isTrue();
        awaitVolumes(node, "waiting", 1);
        ring.registry().valve().open();
        Await.until("the mount's pin", () -> listing(node).contains("/stays/"));
        assertThat(MountTable.has(kubelet.target("stays")))
                .as("no call is open")
                .isFalse();

        publish(Code.OK, kubelet.volume("stays", ARTIFACT));
        awaitVolumes(node, "mounted", 1);
        awaitVolumes(node, "waiting", 0);
        assertThat(node.metric("ringpull_volumes", Map.of("state", "failing"))).isZero();
        assertThat(temp.resolve("k/pods/ends")).doesNotExist();
    }

    @Test
    void aPodEndsWhileTheDaemonHangs() throws Exception {
        LocalNode node = grow(1).getFirst();
        kubelet.releaseWait = Duration.ofMillis(100);
        drive(node);
        publish(Code.OK, kubelet.volume("running", NAME));
        node.stop();
        try (ServerSocketChannel silent = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
            silent.bind(UnixDomainSocketAddress.of(node.socket()));
            assertThat(publishBriefly(kubelet.volume("starting", NAME)).getCode())
                    .isEqualTo(Code.ABORTED);

            // These calls time out before a call to the daemon would.
            kubelet.unpublish("running");
            kubelet.unpublish("starting");

            assertThat(kubelet.target("running")).doesNotExist();
            assertThat(kubelet.target("starting")).doesNotExist();
        }
    }
}
