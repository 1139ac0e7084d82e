package ringpull.host.os;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.host.os.MemoryUse.Left;

class MemoryUseTest {
    private static final long KIB = 1 << 10;

    @TempDir
    Path temp;

    private void write(String file, Object text) throws IOException {
        Files.createDirectories(temp.resolve(file).resolveSibling(""));
        Files.writeString(temp.resolve(file), text + "\n");
    }

    private void host(int freeKib, int inactiveKib) throws IOException {
        write("proc/meminfo", """
            MemTotal:        1000 kB
            MemFree:         %d kB
            MemAvailable:     900 kB
            Active(file):     300 kB
            Inactive(file):  %d kB
            Mapped:            50 kB\
            """.formatted(freeKib, inactiveKib));
    }

    private Left left() {
        return new MemoryUse(temp.resolve("proc")).left();
    }

    @BeforeEach
    void plenty() throws IOException {
        host(400, 200);
    }

    @Test
    void activePagesAndATenthAreNotAvailableAndMappedOnesAreNotSpare() throws IOException {
        assertThat(left()).isEqualTo(new Left(500 * KIB, 450 * KIB));
        assertThat(left().isShort()).isFalse();

        host(60, 30);
        assertThat(left()).isEqualTo(new Left(-10 * KIB, -40 * KIB));
        assertThat(left().isShort()).isTrue();
    }

    @Test
    void theTightestAncestorCountsWithVersion2() throws IOException {
        write("proc/self/cgroup", "0::/pods/daemon");
        write("proc/self/mountinfo", "30 20 0:26 / " + temp + "/v2 rw - cgroup2 cgroup2 rw");
        write("v2/pods/daemon/memory.max", "max");
        write("v2/pods/daemon/memory.current", 1_000);
        write("v2/pods/memory.max", 100_000);
        write("v2/pods/memory.current", 70_000);
        write("v2/pods/memory.stat", "active_file 9000\nfile_mapped 1000\ninactive_file 5000");
        assertThat(left()).isEqualTo(new Left(25_000, 24_000));

        write("v2/pods/daemon/memory.high", 10_000);
        assertThat(left()).isEqualTo(new Left(8_000, 8_000));
    }

    @Test
    void aContainerWithVersion1SeesOnlyItsOwnCgroup() throws IOException {
        write("proc/self/cgroup", "5:cpu,cpuacct:/other\n4:memory:/pods/daemon\n0::/");
        write("proc/self/mountinfo", "30 20 0:26 /pods/daemon " + temp + "/v1 ro - cgroup cgroup rw,memory");
        write("v1/memory.limit_in_bytes", 9223372036854771712L);
        write("v1/memory.usage_in_bytes", 70_000);
        write("v1/memory.stat", "inactive_file 1\ntotal_mapped_file 1000\ntotal_inactive_file 5000");
        assertThat(left()).isEqualTo(new Left(500 * KIB, 450 * KIB));

        write("v1/memory.limit_in_bytes", 100_000);
        assertThat(left()).isEqualTo(new Left(25_000, 24_000));
    }

    @Test
    void nothingIsSpareWithoutFigures() throws IOException {
        Files.delete(temp.resolve("proc/meminfo"));
        assertThat(left()).isEqualTo(Left.NONE);
    }
}
