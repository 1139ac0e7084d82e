package ringpull.core.files;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MountInfoTest {
    @Test
    void oddPathsAndSourcesAreRead(@TempDir Path folder) throws IOException {
        Path table = Files.writeString(folder.resolve("mountinfo"), """
            1 0 8:1 /a\\134b /mnt/x\\040-\\040y rw shared:1 master:2 - ext4 /dev/sda1 rw
            2 1 0:9 / /mnt/é\r ro - tmpfs  rw,size=4k
            """, StandardCharsets.ISO_8859_1);

        assertThat(MountInfo.read(table))
                .containsExactly(
                        new MountInfo("8:1", "/a\\b", "/mnt/x - y", false, "ext4", "/dev/sda1", "rw"),
                        new MountInfo("0:9", "/", "/mnt/\uFFFD\r", true, "tmpfs", "", "rw,size=4k"));
    }
}
