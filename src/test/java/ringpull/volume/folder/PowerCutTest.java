package ringpull.volume.folder;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.core.blob.Digest;
import ringpull.core.manifest.ContentPart;
import ringpull.e2e.NeedsRoot;
import ringpull.host.os.Descriptor;
import ringpull.host.os.FileStatus;
import ringpull.host.os.TestMount;
import ringpull.volume.list.ArtifactLayers;
import ringpull.volume.list.ArtifactLayers.Entry;

/** What a copy has synced survives a power cut, and a journal needs few flushes for that. */
@NeedsRoot
class PowerCutTest implements ArtifactCopy.Progress {
    private static final int FILES = 1_500;
    private static final int FLUSHES_FIELD = 15;

    @TempDir
    private Path temp;

    @Override
    public void writes(ContentPart layer, long bytes) {}

    @Override
    public void ended(PlacedLayer layer) {}

    @Override
    public void waits() {}

    @Override
    public void note(String text) {}

    private static byte[] content(String name) {
        return name.repeat(200).getBytes(StandardCharsets.UTF_8);
    }

    private static long flushes(Path mount) throws IOException {
        try (Descriptor top = Descriptor.openFolder(mount)) {
            String counters = Files.readString(Path.of("/sys/dev/block", FileStatus.device(top), "stat"));
            return Long.parseLong(counters.strip().split(" +", -1)[FLUSHES_FIELD]);
        }
    }

    @ParameterizedTest
    @CsvSource({"xfs, 150", "has_journal, 150", "fast_commit, 5000", "^has_journal, 5000"})
    void allFilesAndLinksSurvive(String type, int flushesMax) throws Exception {
        Path image = temp.resolve("image");
        Path mount = Files.createDirectory(temp.resolve("mount"));
        List<Entry> files = IntStream.range(0, FILES)
                .mapToObj(i -> "folder-" + i / 10 + "/file-" + i)
                .map(name ->
                        ArtifactLayers.file(name, ContentPart.file(Digest.of(content(name)), content(name).length)))
                .toList();
        // As many links as fill a block of inodes, which no sync of a file then writes.
        LinksAndFolders links = new LinksAndFolders(
                IntStream.range(0, 40)
                        .mapToObj(i -> Map.entry("link-" + i, Path.of("folder-0")))
                        .toList(),
                List.of("empty"));
        TestMount disk =
                type.equals("xfs") ? TestMount.xfs(mount, image) : TestMount.ext4(mount, image, 64, "-O", type);
        try {
            long before = flushes(mount);
            try (ArtifactCopy copy = new ArtifactCopy(mount.resolve("to"), temp, this)) {
                assertThat(copy.run(
                                files,
                                (entry, _) -> new InMemory(content(entry.name()), 0, content(entry.name()).length)))
                        .noneMatch(file -> file.state().isFailure());
                copy.sync();
            }
            assertThat(flushes(mount) - before).isBetween(1L, (long) flushesMax);
            disk = cutPower(disk, image, type);
            for (Entry file : files) {
                assertThat(mount.resolve("to").resolve(file.name())).hasBinaryContent(content(file.name()));
            }

            // Without a journal, links cause a sync of everything, which would hide a loss of files.
            try (ArtifactCopy copy = new ArtifactCopy(mount.resolve("to"), temp, this)) {
                links.addTo(copy);
                copy.sync();
            }
            disk = cutPower(disk, image, type);
            links.links()
                    .forEach(link -> assertThat(mount.resolve("to").resolve(link.getKey()))
                            .isSymbolicLink());
            assertThat(mount.resolve("to/empty")).isEmptyDirectory();
        } finally {
            disk.close();
        }
    }

    private static TestMount cutPower(TestMount disk, Path image, String type)
            throws IOException, InterruptedException {
        if (type.equals("^has_journal")) {
            return disk.againAfterCheck(image);
        }
        disk.losePower();
        return disk.again(image);
    }
}
