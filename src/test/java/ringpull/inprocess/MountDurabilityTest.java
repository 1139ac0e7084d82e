package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import io.grpc.Status.Code;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.api.client.ControlClient;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.e2e.NeedsRoot;
import ringpull.host.os.FaultyDisk;
import ringpull.host.os.Mounts;
import ringpull.volume.csi.CsiServer;
import ringpull.volume.mount.Mounter;

/** A mount does not wait for the disk, and yet no fault lets wrong bytes be mounted later. */
@NeedsRoot
@BesideOthers
class MountDurabilityTest extends CsiFixture {
    private static final Digest DIGEST = Digest.of(WEIGHTS);

    private FaultyDisk disk;
    private LocalNode node;

    @BeforeEach
    void startOnFaultyDisk() throws Exception {
        disk = new FaultyDisk(ring.config("n1").directory());
        node = ring.join(withHub(ring.config("n1").quota("8 MiB"), ""));
    }

    @AfterEach
    void closeDisk() throws IOException, InterruptedException {
        if (node != null) {
            node.kill();
            disk.close();
        }
    }

    /** Returns the mounted weights. */
    private Path mount(String folder) {
        Ran ran = Ran.mount(node.socket(), Map.of("HOME", temp.toString()), NAME, temp + "/" + folder);
        assertThat(ran.exitCode()).as(ran.toString()).isZero();
        return temp.resolve(folder).resolve(WEIGHTS_FILE);
    }

    /** The journal is committed first, so the names and sizes of the files survive without their bytes. */
    private void cutPower(Path mountPoint) throws Exception {
        disk.commitJournal();
        disk.losePower();
        drivers.forEach(CsiServer::close);
        node.kill();
        Mounts.detach(mountPoint);
        disk.powerOn();
        node = ring.join(node.config());
    }

    @Test
    void aPowerCutJustAfterAMountCostsOnlyTheDownload() throws Exception {
        assertThat(mount("m")).hasBinaryContent(WEIGHTS);
        assertThat(node.store().awaitsSync(DIGEST)).isTrue();

        cutPower(temp.resolve("m"));

        assertThat(mount("m")).hasBinaryContent(WEIGHTS);
    }

    @Test
    void aVolumeHasItsBytesAfterAPowerCutBeforeAndAfterItsSync() throws Exception {
        drive(node);
        publish(Code.OK, kubelet.volume("a", NAME));
        restartPod();

        kubelet.unpublish("none"); // waits for the sync
        int requests = hub.requests().size();
        restartPod();
        assertThat(hub.requests()).hasSize(requests);
    }

    private void restartPod() throws Exception {
        cutPower(kubelet.target("a"));
        drive(node);
        publishAgain(kubelet.volume("a", NAME));
        assertThat(kubelet.target("a").resolve(WEIGHTS_FILE)).hasBinaryContent(WEIGHTS);
    }

    @Test
    void aWriteErrorCountsAlthoughAnotherProgramHasReceivedIt() throws Exception {
        Path mounted = mount("m");
        disk.failWrites(0, false);
        boolean wasWritten = succeeds("sync", node.storedFile(DIGEST).toString());
        disk.repair();
        assumeFalse(wasWritten, "the kernel has written the file before the fault");

        assertThatThrownBy(() -> node.store().sync(List.of(DIGEST))).isInstanceOf(IOException.class);

        assertThat(mounted)
                .as("its pages may be read from the disk at any time")
                .isEmptyFile();
        node.checkStore();
        assertThat(mount("other")).hasBinaryContent(WEIGHTS);

        // A sync of the first folder would succeed now, and the store has a good file under the same name.
        try (ControlClient daemon = ControlClient.open(node.socket());
                Mounter mounter = Mounter.ofCommand(daemon, node.socket())) {
            assertThatThrownBy(mounter::preserve).hasMessageContaining("lost a file of " + temp.resolve("m"));
        }
        assertThat(leftOver(node))
                .filteredOn(path -> path.endsWith("preserved"))
                .hasSize(1);
    }
}
