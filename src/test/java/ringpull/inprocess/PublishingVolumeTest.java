package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static ringpull.inprocess.NamesTest.assertEnds;

import io.grpc.Status.Code;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.cli.Ran;
import ringpull.e2e.NeedsRoot;
import ringpull.transport.Await;
import ringpull.v1.kubelet.NodePublishVolumeRequest;
import ringpull.volume.csi.PublishList;

/** The volume through which a Pod publishes, with real mounts. */
@NeedsRoot
@BesideOthers
class PublishingVolumeTest extends CsiFixture {
    private NodePublishVolumeRequest.Builder volume(String pod) throws IOException {
        return kubelet.volume(pod, "")
                .removeVolumeContext("source")
                .putVolumeContext("publish", "true")
                .setReadonly(false);
    }

    private void allow(LocalNode node, String entry) throws IOException {
        kubelet.publishList = PublishList.parse(List.of(entry), List.of());
        drive(node);
    }

    private Ran add(String name) {
        return Ran.against(
                kubelet.target("job").resolve("control.sock"),
                "add",
                temp.resolve("step").toString(),
                "--name",
                name);
    }

    private void awaitPublished(String name) throws InterruptedException {
        Await.until(() -> add(name).toString(), () -> add(name).exitCode() == 0);
    }

    @Test
    void theSocketOutlastsTheDaemonAndTheDriverAndFollowsTheirSettings() throws Exception {
        LocalNode node = grow(1).getFirst();
        Files.write(Files.createDirectory(temp.resolve("step")).resolve("weights"), WEIGHTS);
        allow(node, "team-a=acme/first");
        publish(Code.OK, volume("job"));
        publish(Code.OK, volume("job"));
        Path target = kubelet.target("job");

        assertEnds(add("acme/first"), 0, "");
        assertThat(node.ringpull("ls", "ring://acme/first").out()).contains("team-a/job");
        for (String socket : List.of("control.sock", "control.sock.add")) {
            assertThat(Files.getPosixFilePermissions(target.resolve(socket)))
                    .isEqualTo(PosixFilePermissions.fromString("rw-rw-rw-"));
        }
        assertThatThrownBy(() -> Files.write(target.resolve("filler"), WEIGHTS)).isInstanceOf(IOException.class);

        node.kill();
        assertEnds(add("acme/first"), 4, "");
        node = ring.start(node.config());
        awaitPublished("acme/first");

        allow(node, "team-a=acme/second");
        awaitPublished("acme/second");
        assertEnds(add("acme/first"), 1, "csi.publish");

        allow(node, "team-b=acme/second");
        Await.until("the refusal", () -> add("acme/second").err().contains("(none)"));

        node.kill();
        kubelet.unpublish("job");
        assertThat(target).doesNotExist();
        assertThat(kubelet.requests().resolve("sockets")).isEmptyDirectory();
    }

    @Test
    void aRefusedVolumeLeavesNothing() throws Exception {
        LocalNode node = grow(1).getFirst();
        drive(node);
        assertThat(publish(Code.PERMISSION_DENIED, volume("a"))).contains("csi.publish");

        allow(node, "team-a=acme/*");
        publish(Code.PERMISSION_DENIED, volume("b").putVolumeContext("csi.storage.k8s.io/pod.namespace", "team-b"));
        publish(Code.INVALID_ARGUMENT, volume("c").putVolumeContext("source", NAME));
        publish(Code.INVALID_ARGUMENT, volume("d").putVolumeContext("publish", "acme/canary"));
        publish(Code.INVALID_ARGUMENT, volume("e").putVolumeContext("csi.storage.k8s.io/pod.uid", "guessed"));
        node.stop();
        assertThat(publish(Code.FAILED_PRECONDITION, volume("f"))).contains("daemon");

        assertThat(Files.readString(Path.of("/proc/self/mountinfo"))).doesNotContain(temp.toString());
    }
}
