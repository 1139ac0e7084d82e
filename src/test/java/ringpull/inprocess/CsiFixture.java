package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Status;
import io.grpc.Status.Code;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import ringpull.cli.TestKubelet;
import ringpull.transport.Await;
import ringpull.v1.kubelet.NodePublishVolumeRequest;
import ringpull.volume.csi.CsiServer;

/** A CSI driver beside a daemon, and a client in place of kubelet. */
abstract class CsiFixture extends MountFixture {
    TestKubelet kubelet;
    final List<CsiServer> drivers = new ArrayList<>();

    @BeforeEach
    void openKubelet() throws IOException {
        kubelet = new TestKubelet(temp.resolve("k"));
    }

    @AfterEach
    void closeKubelet() {
        drivers.forEach(CsiServer::close);
        kubelet.close();
    }

    CsiServer drive(LocalNode node, String... allowed) throws IOException {
        drivers.forEach(CsiServer::close);
        drivers.add(kubelet.startDriver(node.socket(), state(node), allowed));
        return drivers.getLast();
    }

    String publish(Code expected, NodePublishVolumeRequest.Builder volume) {
        Status status = kubelet.publish(volume);
        if (String.valueOf(status.getDescription()).contains("This is not a failure")) {
            status = kubelet.publish(volume); // a first call ends early
        }
        assertThat(status.getCode()).as(status.toString()).isEqualTo(expected);
        assertThat(Files.exists(Path.of(volume.getTargetPath()))).isEqualTo(status.isOk());
        return String.valueOf(status.getDescription());
    }

    /** Calls until the volume is mounted, as kubelet does for one that it has on record. */
    void publishAgain(NodePublishVolumeRequest.Builder volume) throws InterruptedException {
        Await.until("the mount of " + volume.getTargetPath(), () -> {
            Status status = kubelet.publish(volume);
            assertThat(status.getCode()).as(status.toString()).isIn(Code.OK, Code.ABORTED);
            return status.isOk();
        });
    }

    /** Returns the driver's answer to a short call. A call whose deadline has passed may never have reached the driver. */
    Status publishBriefly(NodePublishVolumeRequest.Builder volume) throws InterruptedException {
        List<Status> answers = new ArrayList<>();
        Await.until("an answer for " + volume.getTargetPath(), () -> {
            answers.add(kubelet.publish(volume, Duration.ofMillis(200)));
            return answers.getLast().getCode() != Code.DEADLINE_EXCEEDED;
        });
        return answers.getLast();
    }
}
