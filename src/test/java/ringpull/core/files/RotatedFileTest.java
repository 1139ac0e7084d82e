package ringpull.core.files;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RotatedFileTest {
    @TempDir
    Path directory;

    @Test
    void keepsTheNewestLinesInWholeFiles() throws IOException {
        Path path = directory.resolve("log");
        RotatedFile file = new RotatedFile(path, 5, 2);
        for (int line = 1; line <= 7; line++) {
            file.append(Integer.toString(line));
        }

        assertThat(path).hasContent("7\n");
        assertThat(directory.resolve("log.1")).hasContent("5\n6\n");
        assertThat(directory.resolve("log.2")).hasContent("3\n4\n");
        assertThat(directory.resolve("log.3")).doesNotExist();
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(path)))
                .endsWith("---");
    }

    @Test
    void withoutBackupsAFullFileIsDeleted() throws IOException {
        RotatedFile file = new RotatedFile(directory.resolve("log"), 3, 0);
        file.append("1");
        file.append("2");

        assertThat(file.path()).hasContent("2\n");
        assertThat(directory.resolve("log.1")).doesNotExist();
    }

    @Test
    void anInterruptedThreadWritesToAFileThatAnotherProgramHasRemoved() throws IOException {
        RotatedFile file = new RotatedFile(directory.resolve("log"), 100, 1);
        file.append("1");
        Files.delete(file.path());
        Thread.currentThread().interrupt();
        try {
            file.append("2");
        } finally {
            assertThat(Thread.interrupted()).isTrue();
        }

        assertThat(file.path()).hasContent("2\n");
    }
}
