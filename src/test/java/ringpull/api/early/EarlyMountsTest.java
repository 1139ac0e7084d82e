package ringpull.api.early;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.limits.TestClock;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.text.Problem;
import ringpull.v1.EarlyMountState;
import ringpull.v1.EarlyMountState.Stage;

class EarlyMountsTest {
    private static final EarlyMountState MOUNT = EarlyMountState.newBuilder()
            .setMountPoint("/var/lib/kubelet/pods/uid-1/volumes/kubernetes.io~csi/model/mount")
            .setFolder("first")
            .setHubCache(EarlyMountState.HubCache.newBuilder().addSmallFiles("config.json"))
            .build();

    private final AtomicLong nanos = new AtomicLong();
    private final Timeouts timeouts = TestClock.showing(nanos);

    @TempDir
    Path temp;

    private EarlyMounts open() throws IOException {
        return new EarlyMounts(temp.resolve("early"), timeouts);
    }

    private static boolean has(EarlyMounts mounts, String file) throws EarlyMounts.Stalled, InterruptedException {
        return mounts.awaitFile(MOUNT, file, Duration.ZERO);
    }

    @Test
    void theStageSurvivesARestartAndALateReport() throws Exception {
        open().report(MOUNT.toBuilder().setStage(Stage.SMALL_FILES).build());
        Files.writeString(temp.resolve("early/" + "0".repeat(64)), "damaged");

        EarlyMounts mounts = open();
        assertThat(mounts.caches("uid-1")).hasSize(1);
        assertThat(has(mounts, "config.json")).isTrue();
        assertThat(has(mounts, "model.safetensors")).isFalse();

        mounts.report(MOUNT.toBuilder().setStage(Stage.ALL_FILES).build());
        mounts.report(MOUNT);
        assertThat(has(open(), "model.safetensors")).isTrue();

        mounts.release(MOUNT.getMountPoint());
        assertThat(open().points()).isEmpty();
    }

    @Test
    void aWaitEndsWithItsMount() throws Exception {
        EarlyMounts mounts = open();
        mounts.report(MOUNT);

        mounts.report(
                MOUNT.toBuilder().setFolder("second").setStage(Stage.ALL_FILES).build());

        assertThatThrownBy(() -> has(mounts, "config.json")).isInstanceOf(EarlyMounts.Stalled.class);
    }

    @Test
    void aDownloadThatKeepsStartingOverIsStalled() throws Exception {
        EarlyMounts mounts = open();
        mounts.report(MOUNT.toBuilder().setReceivedBytes(10).build());
        mounts.requestSmallFiles(MOUNT); // so that no reply waits
        nanos.addAndGet(timeouts.nanos(Wait.LOADER_STALL) + 1);

        mounts.report(MOUNT.toBuilder().setReceivedBytes(1).build());
        mounts.report(MOUNT.toBuilder().setReceivedBytes(10).build());
        assertThatThrownBy(() -> has(mounts, "model.safetensors")).isInstanceOf(EarlyMounts.Stalled.class);

        mounts.report(MOUNT.toBuilder().setReceivedBytes(11).build());
        assertThat(has(mounts, "model.safetensors")).isFalse();

        nanos.addAndGet(timeouts.nanos(Wait.LOADER_STALL) + 1);
        mounts.report(MOUNT.toBuilder().setIsBusy(true).build());
        assertThat(has(mounts, "model.safetensors"))
                .as("while it waits for its turn")
                .isFalse();
    }

    @Test
    void anIncompleteMountThatNothingFillsIsAProblem() throws Exception {
        EarlyMounts mounts = open();
        mounts.report(MOUNT.toBuilder().setProgress("downloading").build());
        mounts.report(MOUNT.toBuilder()
                .setMountPoint("/done")
                .setStage(Stage.ALL_FILES)
                .build());
        assertThat(mounts.problems()).isEmpty();
        assertThat(open().filling().getFirst().getProgress()).startsWith("waiting");

        nanos.addAndGet(timeouts.nanos(Wait.MOUNT_REPORT) + 1);

        assertThat(mounts.problems())
                .singleElement()
                .extracting(Problem::text)
                .asString()
                .contains("Pod uid-1");
        assertThat(mounts.filling().getFirst().getProgress()).startsWith("waiting");
    }
}
