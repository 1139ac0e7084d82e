package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.io.MoreFiles;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;
import ringpull.host.os.Disk;
import ringpull.host.os.TestMount;
import ringpull.inprocess.KnownBlob;
import ringpull.store.StartReserve;
import ringpull.transport.Await;

/** A daemon that has a pinned model is killed, and a job fills the disk of its store. */
@NeedsRoot
class FullDiskStartTest {
    @TempDir
    Path directory;

    private Path state;
    private Path model;
    private TestMount disk;
    private NodeConfig config;

    @BeforeEach
    void storeAModel() throws Exception {
        state = Files.createDirectories(directory.resolve("a/state"));
        disk = TestMount.tmpfs(state, "size=256m");
        config = NodeConfig.first(directory.resolve("a"), "a", List.of());
        model = Files.createDirectory(directory.resolve("model"));
        Files.write(model.resolve("weights"), KnownBlob.random(117, Cluster.MIB).bytes());
        try (NodeProcess daemon = Cluster.launch(config)) {
            Cluster.ringpull(daemon, "add", "--pin", "--name", "model", model.toString());
            awaitReserve(StartReserve.MIB);
            daemon.kill();
        }
    }

    @AfterEach
    void unmount() throws IOException {
        disk.close();
    }

    private void awaitReserve(int mib) throws InterruptedException {
        Await.until("the reserve", () -> Files.exists(state.resolve("reserve/" + (mib - 1))));
    }

    private void fillDisk() throws IOException {
        long freeBytes = Files.getFileStore(state).getUsableSpace();
        Path job = Files.createDirectories(state.resolve("job"));
        assertThat(Disk.create(Files.createTempFile(job, "", ""), freeBytes)).isEqualTo(Disk.Allocation.ALLOCATED);
    }

    private void assertServes(NodeProcess daemon) throws Exception {
        Path copy = Files.createTempDirectory(directory, "copy");
        Cluster.ringpull(daemon, "pull", "--to", copy.toString(), "ring://model");
        assertThat(copy.resolve("weights")).hasSameBinaryContentAs(model.resolve("weights"));
    }

    @Test
    void theDaemonStartsAlsoAfterFailedStartsAndCrashes() throws Exception {
        fillDisk();
        try (ServerSocket taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            assertThatThrownBy(() -> Cluster.launch(config.mirrorPort(taken.getLocalPort())))
                    .hasMessageContaining("[mirror] port");
        }

        for (int crash = 0; crash < 2; crash++) {
            fillDisk();
            try (NodeProcess daemon = Cluster.launch(config)) {
                assertServes(daemon);
                awaitReserve(StartReserve.MIB / 4);
                daemon.kill();
            }
        }

        MoreFiles.deleteRecursively(state.resolve("job"));
        try (NodeProcess _ = Cluster.launch(config)) {
            awaitReserve(StartReserve.MIB);
        }
    }

    @Test
    void aRestartCostsLessThanOneMibOfTheReserve() throws Exception {
        int restarts = 3;
        for (int start = 0; start < restarts; start++) {
            fillDisk();
            try (NodeProcess daemon = Cluster.launch(config)) {
                daemon.stop();
            }
        }

        try (Stream<Path> files = Files.list(state.resolve("reserve"))) {
            assertThat(files.mapToLong(file -> file.toFile().length()).sum())
                    .isGreaterThan((long) (StartReserve.MIB - restarts) * Cluster.MIB);
        }
    }

    @Test
    void withoutAReserveTheErrorNamesTheFixAndNothingIsLost() throws Exception {
        MoreFiles.deleteRecursively(state.resolve("reserve"));
        fillDisk();

        assertThatThrownBy(() -> Cluster.launch(config)).hasMessageContaining("free 32 MiB on that disk");

        MoreFiles.deleteRecursively(state.resolve("job"));
        try (NodeProcess daemon = Cluster.launch(config)) {
            assertServes(daemon);
        }
        assertThat(state.resolve("index.damaged")).doesNotExist();
    }
}
