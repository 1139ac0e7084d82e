package ringpull.volume.csi;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Status;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.v1.VolumeReport;
import ringpull.v1.kubelet.NodePublishVolumeRequest;

class DriverHealthTest {
    @TempDir
    Path kubelet;

    private Instant now = Instant.EPOCH;

    @Test
    void aDriverThatKubeletDoesNotFindIsAProblem() {
        DriverHealth health = new DriverHealth(kubelet, () -> now);
        assertThat(health.report().getProblemsList()).isEmpty();

        now = now.plus(DriverHealth.REGISTRATION_MAX).plusSeconds(1);
        assertThat(health.report().getProblemsList()).singleElement().asString().contains("csi.kubeletDir");

        health.registered();
        assertThat(health.report().getProblemsList()).isEmpty();
    }

    @Test
    void aSlowRegistrationInKubeletsDirectoryIsNotBlamedOnTheDirectory() throws Exception {
        Files.createDirectories(kubelet.resolve("pods/own"));
        DriverHealth health = new DriverHealth(kubelet, () -> now);

        now = now.plus(DriverHealth.SLOW_REGISTRATION_MAX);
        assertThat(health.report().getProblemsList()).isEmpty();

        now = now.plusSeconds(1);
        assertThat(health.report().getProblemsList())
                .singleElement()
                .asString()
                .contains("kubelet's log")
                .doesNotContain("csi.kubeletDir");
    }

    @Test
    void aReportFitsIntoARequestAndForgetsOldFailures() throws Exception {
        DriverHealth health = new DriverHealth(kubelet, () -> now);
        Files.createDirectories(kubelet.resolve("pods/a"));
        for (int i = 0; i < 100; i++) {
            health.failed(
                    NodePublishVolumeRequest.newBuilder()
                            .setTargetPath(kubelet + "/pods/a/volumes/kubernetes.io~csi/v" + i + "/mount")
                            .putVolumeContext("source", "https://user:secret@files.test/" + "模".repeat(4_000))
                            .putVolumeContext("csi.storage.k8s.io/pod.name", "p".repeat(4_000))
                            .build(),
                    Status.RESOURCE_EXHAUSTED.withDescription("模".repeat(801)));
        }
        VolumeReport report = health.report().build();
        assertThat(report.getFailing()).isEqualTo(100);
        assertThat(report.getSerializedSize()).isLessThan(64 << 10);
        assertThat(report.getFailures(0).getSource()).doesNotContain("secret");

        now = now.plus(NodeService.IDLE_MAX).plusSeconds(1);
        assertThat(health.report().getFailing()).isZero();
    }
}
