package ringpull.host.setup;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ContainerdSyncTest {
    @Test
    void eitherKeyCountsInAnyFileAndSoDoesADamagedFile(@TempDir Path directory) throws IOException {
        Path main = directory.resolve("config.toml");
        Path imported = directory.resolve("more.toml");
        assertThat(ContainerdSync.isOn(main)).isFalse();

        Files.writeString(main, "version = 3\nimports = ['more.toml']\n");
        Files.writeString(imported, "[plugins.'io.containerd.cri.v1.images']\nimage_pull_with_sync_fs = false\n");
        assertThat(ContainerdSync.isOn(main)).isFalse();

        Files.writeString(imported, "[plugins.'io.containerd.cri.v1.images']\nimage_pull_with_sync_fs = true\n");
        assertThat(ContainerdSync.isOn(main)).isTrue();

        Files.writeString(imported, "[plugins.'io.containerd.service.v1.diff-service']\nsync_fs = true\n");
        assertThat(ContainerdSync.isOn(main)).isTrue();

        Files.writeString(imported, "[plugins");
        assertThat(ContainerdSync.isOn(main)).isTrue();
    }
}
