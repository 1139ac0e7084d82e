package ringpull.volume.disk;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayInputStream;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.files.PartFiles;
import ringpull.host.os.Descriptor;

class UnnamedFileTest {
    private static final byte[] BYTES = {1, 2, 3};

    @TempDir
    private Path temp;

    @Test
    void anIncompleteFileHasNoNameOrIsALockedPartFile() throws Exception {
        try (Descriptor folder = Descriptor.openFolder(temp);
                UnnamedFile unnamed = UnnamedFile.in(folder, 0600)) {
            unnamed.write(new ByteArrayInputStream(BYTES), BYTES.length, _ -> {});
            assertThat(temp).isEmptyDirectory();

            try (UnnamedFile part = UnnamedFile.partIn(folder, 0600)) {
                part.write(new ByteArrayInputStream(BYTES), BYTES.length, _ -> {});
                PartFiles.removeAbandoned(temp, () -> false);
                part.place("x");
            }
        }

        assertThat(TargetFolder.names(temp)).containsExactly("x");
    }
}
