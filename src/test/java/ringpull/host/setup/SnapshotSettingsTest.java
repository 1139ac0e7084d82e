package ringpull.host.setup;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SnapshotSettingsTest {
    @Test
    void eitherKeyCountsInAnyFileAndSoDoesADamagedFile(@TempDir Path directory) throws IOException {
        Path main = directory.resolve("config.toml");
        Path imported = directory.resolve("more.toml");
        assertThat(SnapshotSettings.read(main).syncs()).isFalse();

        Files.writeString(main, "version = 3\nimports = ['more.toml']\n");
        Files.writeString(imported, "[plugins.'io.containerd.cri.v1.images']\nimage_pull_with_sync_fs = false\n");
        assertThat(SnapshotSettings.read(main).syncs()).isFalse();

        Files.writeString(imported, "[plugins.'io.containerd.cri.v1.images']\nimage_pull_with_sync_fs = true\n");
        assertThat(SnapshotSettings.read(main).syncs()).isTrue();

        Files.writeString(imported, "[plugins.'io.containerd.service.v1.diff-service']\nsync_fs = true\n");
        assertThat(SnapshotSettings.read(main).syncs()).isTrue();

        Files.writeString(imported, "[plugins");
        assertThat(SnapshotSettings.read(main).syncs()).isTrue();
    }

    @Test
    void findsARuntimeWithASnapshotterOfItsOwn(@TempDir Path directory) throws IOException {
        Path file = directory.resolve("config.toml");
        String runtimes = "[plugins.'io.containerd.grpc.v1.cri'.containerd.runtimes]\nrunc.snapshotter = ''\n";

        Files.writeString(file, runtimes + "nvidia.snapshotter = 'overlayfs'\n");
        assertThat(SnapshotSettings.read(file).otherSnapshotter()).isEmpty();

        Files.writeString(file, runtimes + "kata.snapshotter = 'devmapper'\n");
        assertThat(SnapshotSettings.read(file).otherSnapshotter().orElseThrow()).endsWith("kata.snapshotter");
    }
}
