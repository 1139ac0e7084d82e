package ringpull.store.rocksdb;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.store.TestBlob.CHUNK;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.PrivateNames;
import ringpull.core.blob.TailedBlobs;
import ringpull.core.blob.Verification;
import ringpull.core.config.Config;
import ringpull.store.BlobStore;
import ringpull.store.BlobSummary;
import ringpull.store.PartialBlob;
import ringpull.store.TestBlob;
import ringpull.transport.Await;

/** Private blobs on disk, and their conversion from format 1. */
class PrivateBlobsTest {
    private static final String REGISTRY = "registry.test:5000";
    private static final String SOURCE = "registry.test-5000.private.invalid/private";
    private static final byte[] KEY = TestBlob.of(0, PrivateNames.KEY_BYTES).bytes();
    private static final PrivateNames NAMES = new PrivateNames(KEY);

    @TempDir
    Path state;

    private final TestBlob layer = TestBlob.of(1, 2 * CHUNK + 5);

    private RocksBlobStore open() throws IOException {
        RocksBlobStore store = RocksBlobStore.open(state, () -> Config.Store.UNLIMITED, NAMES, InstantSource.system());
        store.verifyUnindexed(_ -> Optional.empty());
        return store;
    }

    private static Digest name(TestBlob blob) {
        return NAMES.name(REGISTRY, blob.digest());
    }

    private static byte[] tailed(TestBlob blob) {
        return TailedBlobs.of(blob.bytes(), KEY, REGISTRY);
    }

    private static void put(BlobStore store, Digest name, byte[] bytes, String type, String source) throws Exception {
        PartialBlob partial = store.receive(name, bytes.length);
        partial.write(0, ByteBuffer.wrap(bytes));
        partial.received(new ByteRange(0, bytes.length));
        partial.complete(Verification.of(name, ByteBuffer.wrap(bytes)), type, source);
    }

    private void storeAndClose(byte[] bytes, String type, String source) throws Exception {
        try (RocksBlobStore store = open()) {
            put(store, Digest.of(bytes), bytes, type, source);
        }
        IndexFiles.forgetMigrations(state);
    }

    /** The store has this private blob and nothing else, as one file with exactly its bytes. */
    private void assertHasOnly(BlobStore store, TestBlob blob) throws Exception {
        Await.until("the blob is verified", () -> store.find(name(blob)).isPresent());
        assertThat(store.blobs()).extracting(BlobSummary::digest).containsExactly(name(blob));
        assertThat(store.blobs().toList().getFirst().digest().content()).isEqualTo(blob.digest());
        assertThat(store.partials()).isEmpty();
        assertThat(store.usage().usedBytes()).isEqualTo(blob.size());
        assertThat(store.ladder(name(blob))).contains(blob.verification().ladder());
        assertThat(state.resolve("private/blobs").resolve(name(blob).fileName()))
                .hasBinaryContent(blob.bytes());
        for (String folder : new String[] {"blobs/sha256", "partial", "private/partial", "private/staging"}) {
            assertThat(state.resolve(folder)).isEmptyDirectory();
        }
        try (BlobFile forMember = store.open(Digest.ofBytes(name(blob).bytes())).orElseThrow()) {
            assertThat(forMember.read()).isEqualTo(blob.bytes());
        }
    }

    @Test
    void aPrivateBlobSurvivesARestartApartFromPublicOnes() throws Exception {
        try (RocksBlobStore store = open()) {
            put(store, name(layer), layer.bytes(), "", SOURCE);
        }
        try (RocksBlobStore store = open()) {
            assertHasOnly(store, layer);
            assertThat(store.open(layer.digest())).isEmpty();
        }
    }

    @Test
    void aPrivateBlobSurvivesARestartWithAnotherSecretInBetween() throws Exception {
        try (RocksBlobStore store = open()) {
            put(store, name(layer), layer.bytes(), "", SOURCE);
        }
        PrivateNames others = new PrivateNames(new byte[PrivateNames.KEY_BYTES]);
        try (RocksBlobStore store =
                RocksBlobStore.open(state, () -> Config.Store.UNLIMITED, others, InstantSource.system())) {
            store.verifyUnindexed(_ -> Optional.empty());
            Await.until("the blob is verified", () -> store.blobs().findAny().isPresent());
            assertThat(store.find(name(layer))).isEmpty();
            assertThat(store.find(others.name(REGISTRY, layer.digest()))).isEmpty();
        }
        try (RocksBlobStore store = open()) {
            assertHasOnly(store, layer);
        }
    }

    @Test
    void aPartialPrivateBlobSurvivesARestart() throws Exception {
        BitSet second = new BitSet();
        second.set(1);
        try (RocksBlobStore store = open()) {
            put(store, name(layer), layer.bytes(), "", SOURCE);
            store.demote(name(layer), second);
        }
        try (RocksBlobStore store = open();
                PartialBlob partial = store.receive(name(layer), layer.size())) {
            assertThat(partial.presentBytes()).isEqualTo(CHUNK + 5);
        }
    }

    /** The padding has 9 to 72 bytes, and the tail may cross into another chunk. */
    @ParameterizedTest
    @ValueSource(ints = {0, 1, 55, 56, 63, 64, CHUNK - 20, CHUNK, CHUNK + 1, 3_000_001})
    void formatOneIsConverted(int size) throws Exception {
        TestBlob blob = TestBlob.of(size, size);
        storeAndClose(tailed(blob), "application/octet-stream", SOURCE);

        for (int start = 0; start < 2; start++) {
            try (RocksBlobStore store = open()) {
                assertThat(store.find(name(blob)))
                        .as("before anything is served")
                        .isPresent();
                assertHasOnly(store, blob);
            }
        }
    }

    @Test
    void aCopyThatAClientGotFromAMemberByItsOldNameIsConvertedToo() throws Exception {
        storeAndClose(tailed(layer), "", "registry.test/any");

        try (RocksBlobStore store = open()) {
            assertHasOnly(store, layer);
        }
    }

    @Test
    void aFileWithoutARecordIsConverted() throws Exception {
        open().close();
        IndexFiles.forgetMigrations(state);
        Files.write(
                state.resolve("blobs/sha256").resolve(Digest.of(tailed(layer)).hex()), tailed(layer));

        try (RocksBlobStore store = open()) {
            assertHasOnly(store, layer);
        }
    }

    @Test
    void anIncompleteFileThatMayBeInFormatOneIsRemoved() throws Exception {
        byte[] other = TestBlob.of(2, tailed(layer).length + 1).bytes();
        BitSet last = new BitSet();
        last.set(2);
        try (RocksBlobStore store = open()) {
            for (byte[] bytes : List.of(tailed(layer), other)) {
                put(store, Digest.of(bytes), bytes, "", SOURCE);
                store.demote(Digest.of(bytes), last);
            }
        }
        IndexFiles.forgetMigrations(state);

        try (RocksBlobStore store = open()) {
            assertThat(store.partials()).map(BlobStore.PartialInfo::digest).containsExactly(Digest.of(other));
            assertThat(state.resolve("partial").resolve(Digest.of(tailed(layer)).hex()))
                    .doesNotExist();
        }
    }

    @Test
    void aFileThatWasAwayAtTheFirstStartIsConvertedWhenItIsBack() throws Exception {
        storeAndClose(tailed(layer), "", SOURCE);
        Path file =
                state.resolve("blobs/sha256").resolve(Digest.of(tailed(layer)).hex());
        Path away = Files.move(file, state.resolve("away"));
        open().close();
        Files.move(away, file);

        try (RocksBlobStore store = open()) {
            assertHasOnly(store, layer);
        }
    }

    @Test
    void aConversionThatACrashInterruptedIsFinished() throws Exception {
        storeAndClose(tailed(layer), "", SOURCE);
        Files.move(
                state.resolve("blobs/sha256").resolve(Digest.of(tailed(layer)).hex()),
                state.resolve("private/staging").resolve(name(layer).fileName() + "-" + layer.size()));

        try (RocksBlobStore store = open()) {
            assertHasOnly(store, layer);
        }
    }

    /** A rollback drops the record of the new file, and downloads the blob again. */
    @Test
    void aBlobInBothFormatsIsKeptOnce() throws Exception {
        storeAndClose(tailed(layer), "", SOURCE);
        Files.write(state.resolve("private/blobs").resolve(name(layer).fileName()), layer.bytes());

        try (RocksBlobStore store = open()) {
            assertHasOnly(store, layer);
        }
    }

    @Test
    void aStoreIsSearchedForFormatOneOnlyOnce() throws Exception {
        Digest lookalike = Digest.of(tailed(layer));
        try (RocksBlobStore store = open()) {
            put(store, lookalike, tailed(layer), "", "");
        }

        try (RocksBlobStore store = open()) {
            assertThat(store.blobs()).extracting(BlobSummary::digest).containsExactly(lookalike);
        }
    }

    @Test
    void publicBlobsStayPublic() throws Exception {
        byte[] sameSize = TestBlob.of(2, tailed(layer).length).bytes();
        storeAndClose(sameSize, "", "");
        storeAndClose(tailed(layer), "application/octet-stream", "registry.test/public");

        try (RocksBlobStore store = open()) {
            assertThat(store.blobs())
                    .extracting(BlobSummary::digest)
                    .containsExactlyInAnyOrder(Digest.of(sameSize), Digest.of(tailed(layer)));
        }
    }
}
