package ringpull.volume.disk;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.host.os.Descriptor;

class RecordAccessTest {
    @TempDir
    private Path temp;

    private static Path withMode(Path path, String mode) throws IOException {
        return Files.setAttribute(path, "unix:mode", Integer.parseInt(mode, 8));
    }

    private static String mode(Path path) throws IOException {
        return Integer.toOctalString((int) Files.getAttribute(path, "unix:mode") & 0777);
    }

    @ParameterizedTest
    @CsvSource({"777, 755, 777", "775, 750, 770", "755, 700, 700"})
    void aNewRecordIsSharedOnlyWithThoseWhomTheUmaskAdmits(String folder, String created, String shared)
            throws IOException {
        Path record = withMode(Files.createDirectory(withMode(temp, folder).resolve("record")), created);

        RecordAccess.shareWithReaders(record);

        assertThat(mode(record)).isEqualTo(shared);
    }

    @ParameterizedTest
    @CsvSource({"775, 644, 775", "775, 640, 770", "775, 600, 700", "700, 644, 700"})
    void anOldRecordBecomesAsPrivateAsItsFiles(String before, String file, String after) throws IOException {
        Path record = withMode(Files.createDirectory(temp.resolve("record")), before);

        try (Descriptor directory = Descriptor.openFolder(record)) {
            RecordAccess.restrict(directory, withMode(Files.createFile(temp.resolve("file")), file));
        }

        assertThat(mode(record)).isEqualTo(after);
    }
}
