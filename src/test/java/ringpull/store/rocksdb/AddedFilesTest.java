package ringpull.store.rocksdb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import java.util.function.IntUnaryOperator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.PrivateNames;
import ringpull.core.config.Config;
import ringpull.e2e.NeedsRoot;
import ringpull.host.os.Descriptor;
import ringpull.host.os.TestMount;
import ringpull.store.PartialBlob;
import ringpull.store.PinOwner;
import ringpull.store.StoreFull;
import ringpull.store.TestBlob;
import ringpull.transport.Await;

/** Files that reach the store while it is downloading the same content. */
class AddedFilesTest {
    private static final int CHUNKS = 3;

    private final PrivateNames names = new PrivateNames(new byte[PrivateNames.KEY_BYTES]);
    private final TestBlob blob = TestBlob.of(1, (CHUNKS - 1) * TestBlob.CHUNK + 100);

    @TempDir
    Path temp;

    /** How the download ends. */
    enum End {
        EMPTY(0),
        IN_PART(1),
        COMPLETE(CHUNKS);

        final int chunks;

        End(int chunks) {
            this.chunks = chunks;
        }
    }

    private RocksBlobStore open(Path state) throws IOException {
        return RocksBlobStore.open(state, () -> Config.Store.UNLIMITED, names, InstantSource.system());
    }

    @ParameterizedTest
    @EnumSource
    void addWaitsForTheDownload(End end) throws Exception {
        try (RocksBlobStore store = open(temp);
                PinOwner owner = store.pinOwner()) {
            waitsForTheDownload(
                    store,
                    end,
                    () -> store.add(
                                    blob.size(),
                                    owner,
                                    Channels.newChannel(new ByteArrayInputStream(blob.bytes()))::read)
                            .digest());
        }
    }

    @ParameterizedTest
    @EnumSource
    void aFileWithAProvisionalNameWaitsForTheDownload(End end) throws Exception {
        Digest name = names.provisional(ImageName.parse("registry.test/file:1"), 1);
        try (RocksBlobStore store = open(temp);
                PinOwner owner = store.pinOwner();
                PartialBlob provisional = store.receive(name, blob.size())) {
            deliver(provisional, CHUNKS);

            waitsForTheDownload(
                    store,
                    end,
                    () -> store.adopt(name, blob.verification(), owner).digest());

            assertThat(owner.hasAdded(blob.digest())).isEqualTo(end != End.COMPLETE);
            try (BlobFile file = store.open(name).orElseThrow()) {
                assertThat(file.digest()).isEqualTo(blob.digest());
            }
        }
    }

    @Test
    @NeedsRoot
    void aLibraryFileWaitsForTheDownload() throws Exception {
        open(temp.resolve("first")).close(); // RocksDB's code stays open in the first store's folder
        Path disk = Files.createDirectory(temp.resolve("disk"));
        try (TestMount _ = TestMount.xfs(disk, temp.resolve("image"));
                RocksBlobStore store = open(disk.resolve("state"))) {
            Path file = Files.write(disk.resolve("weights"), blob.bytes());

            waitsForTheDownload(store, End.COMPLETE, () -> store.library().take(file, _ -> {}, _ -> Optional.empty()));

            assertThat(store.usage().usedBytes()).isZero();
        }
    }

    private void waitsForTheDownload(RocksBlobStore store, End end, Callable<Digest> storing) throws Exception {
        FutureTask<Digest> stored = new FutureTask<>(storing);
        try (PartialBlob download = store.receive(blob.digest(), blob.size())) {
            Thread thread = Thread.ofPlatform().start(stored);
            Await.until(
                    "the file waits or has ended",
                    () -> stored.isDone()
                            || Arrays.stream(thread.getStackTrace())
                                    .anyMatch(frame -> frame.getMethodName().equals("awaitDownload")));
            deliver(download, end.chunks);
            if (end == End.COMPLETE) {
                download.complete(blob.verification(), "", "");
            }
        }

        assertThat(stored.get()).isEqualTo(blob.digest());
        try (BlobFile file = store.open(blob.digest()).orElseThrow()) {
            assertThat(Digest.of(file.read())).isEqualTo(blob.digest());
        }
    }

    private void deliver(PartialBlob download, int chunks) throws IOException {
        for (int chunk = 0; chunk < chunks; chunk++) {
            blob.deliver(download, chunk);
        }
    }

    @Test
    void addWaitsForAsLongAsTheDownloadMakesProgress() throws Exception {
        assertThat(addBesideDownloads(attempt -> attempt == 20 ? 1 : 0)).isEqualTo(blob.digest());
    }

    @Test
    void addWaitsWhileTheDownloadIsVerified() throws Exception {
        assertThat(addBesideDownloads(attempt -> attempt == 1 ? CHUNKS : 0)).isEqualTo(blob.digest());
    }

    @Test
    void addFailsIfTheDownloadStalls() {
        assertThatIOException().isThrownBy(() -> addBesideDownloads(_ -> 0)).withMessageContaining("has stalled");
    }

    /** Opens a download just before each of the first 40 attempts to store the file, and closes it before each wait. */
    private Digest addBesideDownloads(IntUnaryOperator chunksOfAttempt) throws IOException, StoreFull {
        List<PartialBlob> downloads = new ArrayList<>();
        try (RocksBlobStore store = open(temp.resolve("state"));
                PinOwner owner = store.pinOwner();
                Descriptor file = Descriptor.open(Files.write(temp.resolve("weights"), blob.bytes()))) {
            return store.add(
                            file,
                            blob.size(),
                            owner,
                            _ -> {
                                if (!downloads.isEmpty()) {
                                    downloads.getLast().close();
                                }
                            },
                            _ -> {
                                if (downloads.size() < 40) {
                                    downloads.add(receive(store));
                                    deliver(downloads.getLast(), chunksOfAttempt.applyAsInt(downloads.size()));
                                }
                                return Optional.empty();
                            })
                    .digest();
        }
    }

    private PartialBlob receive(RocksBlobStore store) throws IOException {
        try {
            return store.receive(blob.digest(), blob.size());
        } catch (StoreFull e) {
            throw new AssertionError(e);
        }
    }
}
