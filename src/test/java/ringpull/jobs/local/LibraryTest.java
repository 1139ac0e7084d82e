package ringpull.jobs.local;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.InstantSource;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.config.TestConfig;
import ringpull.core.files.PartFiles;
import ringpull.core.limits.Background;
import ringpull.core.trace.Journal;
import ringpull.e2e.NeedsRoot;
import ringpull.host.os.TestMount;
import ringpull.origin.OriginContract;
import ringpull.store.rocksdb.RocksBlobStore;
import ringpull.transport.Await;

/** Folders whose files are blobs as they lie there. */
class LibraryTest {
    private static final Duration PERIOD = Duration.ofMillis(50);
    private static final Duration CEILING = Duration.ofMinutes(1);

    @TempDir
    Path temp;

    /** RocksDB's code is loaded from the first store's directory, and stays open: not on a disk that is to go. */
    @BeforeAll
    static void loadNativeCode(@TempDir Path elsewhere) throws IOException {
        RocksBlobStore.open(elsewhere, TestConfig.quota(1 << 20), InstantSource.system())
                .close();
    }

    private final Journal journal = new Journal(InstantSource.system());

    private Config config(Path state, Path library) {
        return TestConfig.of("[node]", "state = '" + state + "'", "[[library]]", "path = '" + library + "'");
    }

    @Test
    @NeedsRoot
    void aBlobIsWhatTheFileHeldAndGoesWithIt() throws Exception {
        Path disk = Files.createDirectory(temp.resolve("disk"));
        byte[] before = OriginContract.random(3_000_005);
        Digest old = Digest.of(before);
        try (TestMount _ = TestMount.xfs(disk, temp.resolve("image"))) {
            Config config = config(disk.resolve("state"), disk); // the store in the library is no part of it
            Path file = Files.write(disk.resolve("weights"), before);
            try (RocksBlobStore store =
                    RocksBlobStore.open(config.node().state(), config.store(), InstantSource.system())) {
                try (Library _ = Library.start(config, store, journal, Background.ALWAYS, PERIOD)) {
                    Await.until(
                            "the file to be a blob",
                            CEILING,
                            () -> store.find(old).isPresent());
                    assertThat(store.usage().usedBytes()).isZero();
                    try (BlobFile blob = store.open(old).orElseThrow();
                            FileChannel other = FileChannel.open(file, StandardOpenOption.WRITE)) {
                        other.write(ByteBuffer.wrap(new byte[10]), 7); // in place
                        assertThat(blob.read()).isEqualTo(before);
                    }
                    Digest changed = Digest.of(Files.readAllBytes(file));
                    Await.until(
                            "the new bytes to be a blob",
                            CEILING,
                            () -> store.find(changed).isPresent());
                    assertThat(store.find(old)).isEmpty();
                }
                Files.delete(file);
                try (Library _ = Library.start(config, store, journal, Background.ALWAYS, PERIOD)) {
                    Await.until(
                            "the blob to go",
                            CEILING,
                            () -> store.blobs().toList().isEmpty());
                }
            }
        }
    }

    @Test
    @NeedsRoot
    void reportsThatSecondCopyWouldBeNeeded() throws Exception {
        Path folder = Files.createDirectory(temp.resolve("models"));
        Files.write(folder.resolve("weights"), new byte[] {1});
        Path disk = Files.createDirectory(temp.resolve("disk"));
        try (TestMount _ = TestMount.tmpfs(disk, "size=100m")) {
            Config config = config(disk.resolve("state"), folder);
            try (RocksBlobStore store =
                            RocksBlobStore.open(config.node().state(), config.store(), InstantSource.system());
                    Library library = Library.start(config, store, journal, Background.ALWAYS, PERIOD)) {
                Await.until("a problem", CEILING, () -> !library.problems().isEmpty());
                assertThat(library.problems().getFirst().text())
                        .contains("weights would need a second copy", "ringpull add");
                assertThat(store.blobs()).isEmpty();
            }
        }
    }

    @Test
    void aLinkedFolderIsListedWithoutItsPartFiles() throws IOException {
        Path folder = Files.createDirectory(temp.resolve("models")).toRealPath();
        Path file = Files.write(folder.resolve("weights"), new byte[] {1});
        Files.write(folder.resolve(PartFiles.newName()), new byte[] {2});
        FolderScan scan = new FolderScan(temp.resolve("state"));

        scan.at(Files.createSymbolicLink(temp.resolve("link"), folder));

        assertThat(scan.stamps()).containsOnlyKeys(file);
    }
}
