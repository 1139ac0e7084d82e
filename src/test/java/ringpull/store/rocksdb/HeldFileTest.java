package ringpull.store.rocksdb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static ringpull.store.TestBlob.CHUNK;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.config.Config;
import ringpull.core.config.TestConfig;
import ringpull.host.os.Descriptor;
import ringpull.store.BlobStore;
import ringpull.store.NamedContent;
import ringpull.store.PartialBlob;
import ringpull.store.PinOwner;
import ringpull.store.StoredBlob;
import ringpull.store.TestBlob;
import ringpull.transport.Await;

/** Blobs whose files are containerd's: they take no room, nobody writes to them, and they go when containerd's go. */
class HeldFileTest {
    private static final Instant NOW = Instant.parse("2026-01-01T00:00:00Z");
    private static final Set<String> SOURCE = Set.of("registry.test/app");

    @TempDir
    Path directory;

    private final TestBlob blob = TestBlob.of(1, 2 * CHUNK + 1);
    private Path containerd;

    @BeforeEach
    void containerd() throws IOException {
        containerd = Files.createDirectory(directory.resolve("containerd"));
    }

    /** Without a folder to reach. */
    private RocksBlobStore open(Config.Store limits) throws IOException {
        return RocksBlobStore.open(directory.resolve("state"), limits, () -> NOW);
    }

    private RocksBlobStore open() throws IOException {
        RocksBlobStore store = open(Config.Store.UNLIMITED);
        store.openContainerdFolder(Descriptor.openFolder(containerd));
        return store;
    }

    private Path file(TestBlob each) {
        return containerd.resolve(each.digest().hex());
    }

    private boolean take(RocksBlobStore store, TestBlob each) throws IOException, DigestMismatch {
        Files.write(file(each), each.bytes());
        return store.adoptContainerdFile(each.digest(), SOURCE, file -> Optional.of("application/x"));
    }

    private void assertServed(BlobStore store, TestBlob each) throws IOException {
        try (BlobFile file = store.open(each.digest()).orElseThrow()) {
            assertThat(file.read()).isEqualTo(each.bytes());
        }
    }

    @Test
    void itIsACompleteBlobAgainOnceContainerdsFolderCanBeReachedAfterARestart() throws Exception {
        TestBlob removed = TestBlob.of(2, CHUNK);
        try (RocksBlobStore store = open()) {
            assertThat(take(store, blob)).isTrue();
            take(store, removed);
            assertServed(store, blob);
            assertThat(store.fileOf(blob.digest())).isSymbolicLink().hasBinaryContent(blob.bytes());
        }
        Files.delete(file(removed));
        try (RocksBlobStore store = open(Config.Store.UNLIMITED)) {
            List<Digest> added = new ArrayList<>();
            store.listen(new BlobStore.Listener() {
                @Override
                public void added(StoredBlob blob) {
                    added.add(blob.digest());
                }

                @Override
                public void removed(Digest digest) {}
            });
            assertThat(store.blobs()).isEmpty();

            store.openContainerdFolder(Descriptor.openFolder(containerd));

            assertThat(added).containsExactly(blob.digest());
            assertServed(store, blob);
            assertThat(store.ladder(blob.digest()))
                    .as("nothing is hashed again")
                    .isPresent();
            assertThat(store.find(blob.digest()).orElseThrow().sources()).isEqualTo(SOURCE);
            assertThat(store.held()).containsExactly(blob.digest());
            assertThat(store.fileOf(removed.digest())).doesNotExist();
        }
    }

    @Test
    void whatIsReceivedBeforeTheFolderCanBeReachedTakesItsPlace() throws Exception {
        try (RocksBlobStore store = open()) {
            take(store, blob);
        }
        try (RocksBlobStore store = open(Config.Store.UNLIMITED)) {
            blob.store(store);
            store.openContainerdFolder(Descriptor.openFolder(containerd));

            assertThat(store.held()).isEmpty();
            assertThat(store.fileOf(blob.digest())).isRegularFile();
            assertThat(store.usage().usedBytes()).isEqualTo(blob.size());
            assertServed(store, blob);
        }
    }

    @Test
    void whatIsSharedNoMoreIsForgottenAlsoOutOfReach() throws Exception {
        try (RocksBlobStore store = open()) {
            take(store, blob);
        }
        try (RocksBlobStore store = open(Config.Store.UNLIMITED)) {
            store.forgetContainerdFiles();
            store.openContainerdFolder(Descriptor.openFolder(containerd));

            assertThat(store.blobs()).isEmpty();
            assertThat(store.directory()).isEmptyDirectory();
            take(store, blob);
            store.forgetContainerdFiles();
            assertThat(store.blobs()).isEmpty();
            assertThat(file(blob)).hasBinaryContent(blob.bytes());
        }
    }

    @Test
    void itTakesNoRoomAndIsNotEvicted() throws Exception {
        TestBlob own = TestBlob.of(2, CHUNK);
        TestBlob next = TestBlob.of(3, CHUNK);
        try (RocksBlobStore store = open(TestConfig.quota(CHUNK))) {
            store.openContainerdFolder(Descriptor.openFolder(containerd));
            take(store, blob);
            own.store(store);
            next.store(store);

            assertServed(store, blob);
            assertServed(store, next);
            assertThat(store.find(own.digest())).isEmpty();
            assertThat(store.usage().usedBytes()).isEqualTo(CHUNK);
        }
    }

    @Test
    void itDoesNotReplaceACopyThatTheOperatorPinned() throws Exception {
        try (RocksBlobStore store = open()) {
            blob.store(store);
            NamedContent.Part part = new NamedContent.Part(blob.digest(), blob.size(), "", "");
            store.pins()
                    .pin(
                            PinOwner.Kind.OPERATOR,
                            "key",
                            new NamedContent("app", NamedContent.Kind.IMAGE, "1", List.of(part), Instant.EPOCH));

            assertThat(take(store, blob)).isFalse();
            store.pins().release(store.pins().all().getFirst());
            assertThat(take(store, blob)).isTrue();
            assertThat(store.discard(blob.digest()))
                    .as("rm leaves containerd's file")
                    .isFalse();
        }
    }

    @Test
    void itTakesThePlaceOfOurOwnFileUnderAReader() throws Exception {
        try (RocksBlobStore store = open()) {
            blob.store(store);
            try (BlobFile reader = store.open(blob.digest()).orElseThrow()) {
                assertThat(take(store, blob)).isTrue();
                assertThat(reader.read()).isEqualTo(blob.bytes());
            }
            assertServed(store, blob);
            assertThat(store.usage().usedBytes()).isZero();
            assertThat(store.blobs()).hasSize(1);
        }
        try (RocksBlobStore store = open()) {
            assertServed(store, blob);
            assertThat(store.held()).containsExactly(blob.digest());
        }
    }

    @Test
    void itGoesWhenContainerdLetsGoOfIt() throws Exception {
        try (RocksBlobStore store = open()) {
            take(store, blob);
            try (BlobFile reader = store.open(blob.digest()).orElseThrow()) {
                Files.delete(file(blob));

                Await.until("it goes", () -> store.find(blob.digest()).isEmpty());

                assertThat(store.directory()).isEmptyDirectory();
                assertThat(reader.read()).isEqualTo(blob.bytes());
            }
        }
    }

    /** The tests may run as root, whom no file's mode keeps from writing. */
    @Test
    void whatIsDamagedGoesAndIsNotMendedInContainerdsFile() throws Exception {
        try (RocksBlobStore store = open()) {
            take(store, blob);
            BitSet damaged = new BitSet();
            damaged.set(1);

            assertThat(store.demote(blob.digest(), damaged)).isTrue();

            assertThat(store.partials()).isEmpty();
            try (PartialBlob again = store.receive(blob.digest(), blob.size())) {
                TestBlob.of(9, blob.size()).deliver(again, 0);
            }
            assertThat(file(blob)).hasBinaryContent(blob.bytes());
        }
    }

    @Test
    void anIndexThatIsLostLeavesContainerdsFilesAlone() throws Exception {
        try (RocksBlobStore store = open()) {
            take(store, blob);
        }
        Files.move(directory.resolve("state/index"), directory.resolve("lost"));
        try (RocksBlobStore store = open()) {
            store.verifyUnindexed(_ -> Optional.empty());

            assertThat(store.partials()).isEmpty();
            assertThat(store.directory()).isEmptyDirectory();
            assertThat(take(store, blob)).as("it comes again").isTrue();
        }
        assertThat(file(blob)).hasBinaryContent(blob.bytes());
    }

    @Test
    void otherBytesAreNotTaken() throws Exception {
        try (RocksBlobStore store = open()) {
            Files.write(file(blob), TestBlob.of(5, blob.size()).bytes());
            assertThatThrownBy(() -> store.adoptContainerdFile(blob.digest(), SOURCE, _ -> Optional.empty()))
                    .isInstanceOf(DigestMismatch.class);
            assertThat(store.blobs()).isEmpty();
            assertThat(store.directory()).isEmptyDirectory();
        }
    }

    @Test
    void whileSomebodyReceivesTheBlobThatGoesOn() throws Exception {
        try (RocksBlobStore store = open()) {
            try (PartialBlob arriving = store.receive(blob.digest(), blob.size())) {
                blob.deliver(arriving, 0);

                assertThat(take(store, blob)).isFalse();
            }
            assertThat(take(store, blob)).as("once it was given up").isTrue();
            assertThat(store.partials()).isEmpty();
        }
    }
}
