package ringpull.volume.record;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.Map;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.e2e.NeedsRoot;
import ringpull.host.os.Mounts;

class RecordDirectoryTest {
    private static final String NAME = "ringpull-copies-" + Integer.toUnsignedString(Mounts.user());

    @TempDir
    private Path temp;

    private Path directoryIn(String parent, int mode) throws IOException {
        return Files.setAttribute(Files.createDirectories(temp.resolve(parent).resolve(NAME)), "unix:mode", mode);
    }

    private Path write(String... parents) throws IOException {
        try (RecordDirectory directory = RecordDirectory.open(
                        Stream.of(parents).map(temp::resolve).toList())
                .orElseThrow()) {
            return Files.writeString(directory.use(temp), "").toRealPath();
        }
    }

    @Test
    void onlyAPrivateDirectoryIsUsed() throws IOException {
        var _ = directoryIn("open", 0750);
        Files.createSymbolicLink(
                Files.createDirectory(temp.resolve("linked")).resolve(NAME), directoryIn("elsewhere", 0700));
        Files.createFile(temp.resolve("file"));

        assertThat(write("open", "linked", "file", "new/cache"))
                .hasParent(temp.resolve("new/cache").resolve(NAME));
        assertThat((int) Files.getAttribute(temp.resolve("new/cache").resolve(NAME), "unix:mode") & 0777)
                .isEqualTo(0700);
    }

    @Test
    @NeedsRoot
    void anotherUsersDirectoryIsNotUsed() throws IOException {
        Files.setAttribute(directoryIn("taken", 0700), "unix:uid", 60001);

        assertThat(RecordDirectory.open(List.of(temp.resolve("taken")))).isEmpty();
    }

    @Test
    void aJobNeedsNoHome() {
        assertThat(RecordDirectory.parents(Map.of("XDG_CACHE_HOME", "relative")))
                .containsExactly(Path.of("/var/tmp"), Path.of("/tmp"));
    }

    @Test
    void theLeastRecentlyUsedRecordsAreEvicted() throws IOException {
        Path directory = directoryIn("cache", 0700);
        IntFunction<Path> record = age -> directory.resolve("%016x.txt".formatted(age));
        for (int age = 1; age <= RecordDirectory.FILES_MAX; age++) {
            Files.setLastModifiedTime(
                    Files.createFile(record.apply(age)), FileTime.fromMillis(10_000_000 - 1_000L * age));
        }

        Path own = write("cache");
        assertThat(directory.toFile().list()).hasSize(RecordDirectory.FILES_MAX);
        assertThat(record.apply(RecordDirectory.FILES_MAX)).doesNotExist();

        try (RandomAccessFile large = new RandomAccessFile(record.apply(1).toFile(), "rw")) {
            large.setLength(RecordDirectory.BYTES_MAX + 1);
        }
        assertThat(write("cache")).isEqualTo(own);
        assertThat(record.apply(1)).doesNotExist();
    }
}
