package ringpull.host.os;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.e2e.NeedsRoot;

class DiskTest {
    @TempDir
    Path directory;

    @Test
    void aFileGetsItsSizeAndIsPrivate() throws IOException {
        Path file = directory.resolve("fïle");

        Disk.Allocation allocation = Disk.create(file, 1 << 20);
        assertThat(allocation).isIn(Disk.Allocation.ALLOCATED, Disk.Allocation.SPARSE);
        assertThat(Files.size(file)).isEqualTo(1 << 20);
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
                .isEqualTo("rw-------");
    }

    @Test
    void anOldFileIsEmptied() throws IOException {
        Path file = Files.write(directory.resolve("old"), new byte[] {1, 2, 3});
        Disk.create(file, 2);
        assertThat(Files.readAllBytes(file)).containsExactly(0, 0);
        assertThat(Disk.create(file, 0)).isEqualTo(Disk.Allocation.ALLOCATED);
        assertThat(Files.size(file)).isZero();
    }

    @Test
    @NeedsRoot
    void aFileGetsItsBlocks() throws Exception {
        try (var _ = TestMount.tmpfs(directory, "size=4m")) {
            assertThat(Disk.create(directory.resolve("file"), 3 << 20)).isEqualTo(Disk.Allocation.ALLOCATED);
            assertThat(Files.getFileStore(directory).getUsableSpace()).isEqualTo(1 << 20);
        }
    }

    @Test
    @NeedsRoot
    void anAllocationThatDoesNotFitLeavesNoFile() throws Exception {
        try (var _ = TestMount.tmpfs(directory, "size=4m")) {
            assertThat(Disk.create(directory.resolve("huge"), 8 << 20)).isEqualTo(Disk.Allocation.FULL);
            assertThat(directory).isEmptyDirectory();
        }
    }

    @Test
    void anErrorSaysWhere() {
        Path file = directory.resolve("missing/file");
        assertThatExceptionOfType(IOException.class)
                .isThrownBy(() -> Disk.create(file, 1))
                .withMessageContaining(file.toString())
                .withMessageContaining("No such file");
    }
}
