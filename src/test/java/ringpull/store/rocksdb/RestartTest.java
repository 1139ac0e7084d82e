package ringpull.store.rocksdb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static ringpull.store.TestBlob.CHUNK;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.rocksdb.RocksDBException;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.OriginVerdict;
import ringpull.core.blob.Source;
import ringpull.core.config.Config;
import ringpull.core.config.TestConfig;
import ringpull.store.BlobStore;
import ringpull.store.BlobSummary;
import ringpull.store.PartialBlob;
import ringpull.store.StoreFull;
import ringpull.store.StoredBlob;
import ringpull.store.TagRecords.TagRecord;
import ringpull.store.TestBlob;
import ringpull.transport.Await;

/** What a store finds again when it opens, and what it does with an index that is in use. */
class RestartTest {

    @TempDir
    Path state;

    private final TestBlob blob = TestBlob.of(1, 2 * CHUNK + 1);
    private final TestBlob other = TestBlob.of(2, 100);

    private RocksBlobStore open() throws IOException {
        return open(Instant.parse("2026-01-01T00:00:00Z"));
    }

    private RocksBlobStore open(Instant now) throws IOException {
        return RocksBlobStore.open(state, Config.Store.UNLIMITED, () -> now);
    }

    private Path file(TestBlob of) {
        return state.resolve("blobs/sha256").resolve(of.digest().hex());
    }

    private void storeBoth() throws IOException, StoreFull {
        try (RocksBlobStore store = open()) {
            blob.store(store);
            other.store(store);
        }
    }

    private static List<Digest> held(BlobStore store) {
        return store.blobs().map(BlobSummary::digest).toList();
    }

    @Test
    void aRefusalSurvivesAndLooksLikeAnExpiredAnswerToEarlierReleases() throws IOException {
        ImageName tag = ImageName.parse("registry.test/team/image:v1");
        TagRecord refusal = TagRecord.of(OriginVerdict.REVOKED, Instant.parse("2026-02-01T00:00:00Z"));
        try (RocksBlobStore store = open()) {
            store.tags().record(tag, refusal);
        }

        try (RocksBlobStore store = open()) {
            assertThat(store.tags().find(tag)).contains(refusal);
        }
        TagRecord expired =
                new TagRecord(refusal.digest(), "REVOKED", refusal.resolvedAt().toEpochMilli(), Instant.EPOCH);
        assertThat(Records.tag(tag, refusal)).isEqualTo(Records.tag(tag, expired));
    }

    @Test
    void theLongestHubPathIsKeptAsATagAndAsASource() throws IOException, StoreFull {
        Source path = new Source.Hub("A".repeat(Source.Hub.CHARS_MAX));
        ImageName tag = new ImageName(path, "now");
        TagRecord answer = new TagRecord(other.digest(), "application/y", 77, Instant.parse("2026-02-01T00:00:00Z"));
        try (RocksBlobStore store = open()) {
            blob.store(store);
            store.noteSource(blob.digest(), path.wireName());
            store.tags().record(tag, answer);
        }

        try (RocksBlobStore store = open()) {
            assertThat(store.find(blob.digest()).orElseThrow().sources()).contains(path.wireName());
            assertThat(store.tags().find(tag)).contains(answer);
        }
    }

    @Test
    void everythingIsThereAgain() throws IOException, StoreFull {
        Instant later = Instant.parse("2026-02-01T00:00:00Z");
        ImageName tag = ImageName.parse("localhost:5000/team/image:v1");
        TagRecord answer = new TagRecord(other.digest(), "application/y", 77, later);
        StoredBlob before;
        try (RocksBlobStore store = open(later)) {
            blob.store(store);
            store.open(blob.digest()).orElseThrow().close();
            store.noteSource(blob.digest(), "registry.test/second");
            before = store.find(blob.digest()).orElseThrow();
            store.tags().record(tag, answer);
            PartialBlob partial = store.receive(other.digest(), 3 * CHUNK);
            partial.write(CHUNK, ByteBuffer.allocate(CHUNK));
            partial.received(new ByteRange(CHUNK, CHUNK));
        }
        try (RocksBlobStore store = open()) {
            assertThat(store.find(blob.digest())).contains(before);
            assertThat(before.sources()).hasSize(2);
            assertThat(store.tags().find(tag)).contains(answer);
            assertThat(store.partials()).containsExactly(new BlobStore.PartialInfo(other.digest(), 3 * CHUNK, CHUNK));
            assertThat(store.usage().usedBytes()).isEqualTo(blob.size() + CHUNK);
            assertThat(store.usage().reservedBytes()).isEqualTo(2 * CHUNK);
            try (PartialBlob partial = store.receive(other.digest(), 3 * CHUNK)) {
                assertThat(partial.has(0)).isFalse();
                assertThat(partial.has(1)).isTrue();
            }
        }
    }

    @Test
    void underALowerQuotaTheLongestUnusedGoAndTheNextBlobWaitsForItsOwnRoomOnly() throws Exception {
        List<TestBlob> blobs = new ArrayList<>();
        for (int i = 0; i < 10; i++) {
            blobs.add(TestBlob.of(100 + i, CHUNK));
            try (RocksBlobStore store = open(Instant.now().plusSeconds(10 + i))) {
                blobs.getLast().store(store);
            }
        }
        try (RocksBlobStore store = RocksBlobStore.open(state, TestConfig.quota(5L * CHUNK), InstantSource.system());
                PartialBlob next = store.receive(other.digest(), CHUNK)) {
            assertThat(next.sizeBytes()).isEqualTo(CHUNK);
            Await.until("the others go", () -> store.blobs().toList().size() == 4);
            assertThat(held(store))
                    .containsExactlyInAnyOrderElementsOf(
                            blobs.subList(6, 10).stream().map(TestBlob::digest).toList());
        }
    }

    @Test
    void partialFilesWithoutARecordAndRecordsWithoutAFileGo() throws IOException, StoreFull {
        storeBoth();
        Files.delete(file(blob));
        Path foreign = Files.write(state.resolve("partial/foreign"), new byte[] {1});
        Path unrecorded =
                Files.write(state.resolve("partial").resolve(blob.digest().hex()), new byte[CHUNK]);
        try (RocksBlobStore store = open()) {
            assertThat(held(store)).containsExactly(other.digest());
            assertThat(store.open(blob.digest())).isEmpty();
            assertThat(store.partials()).isEmpty();
            assertThat(foreign).doesNotExist();
            assertThat(unrecorded).doesNotExist();
        }
    }

    /** Else the record would later speak of another file of that name, whose bytes nobody has hashed. */
    @Test
    void aPartialBlobOfAnEarlierLifeGoesWithItsRecord() throws IOException, StoreFull, RocksDBException {
        try (RocksBlobStore store = open()) {
            PartialBlob partial = store.receive(other.digest(), 3 * CHUNK);
            partial.write(0, ByteBuffer.allocate(CHUNK));
            partial.received(new ByteRange(0, CHUNK));
        }
        byte[] key = Records.key(Records.PARTIAL, other.digest());
        new IndexFiles(state).tamper(db -> assertThat(db.get(key)).isNotNull());
        try (RocksBlobStore store = open()) {
            store.receive(other.digest(), 2 * CHUNK).discard(); // of another size: the first file is of no use
        }
        new IndexFiles(state).tamper(db -> assertThat(db.get(key)).isNull());
    }

    @Test
    void aFileOfAnotherSizeGoes() throws IOException, StoreFull {
        storeBoth();
        try (RandomAccessFile cut = new RandomAccessFile(file(blob).toFile(), "rw")) {
            cut.setLength(CHUNK);
        }
        try (RocksBlobStore store = open()) {
            assertThat(held(store)).containsExactly(other.digest());
            assertThat(file(blob)).doesNotExist();
        }
    }

    @Test
    void aSecondDaemonIsRefused() throws IOException, StoreFull {
        try (RocksBlobStore store = open()) {
            blob.store(store);
            assertThatExceptionOfType(IOException.class)
                    .isThrownBy(this::open)
                    .withMessageContaining("in use by another ringpull daemon")
                    .withMessageContaining("[node] state");
            assertThat(store.open(blob.digest()).map(BlobFile::sizeBytes)).contains((long) blob.size());
        }
        open().close();
    }

    @Test
    void noOtherAccountReadsTheStore() throws IOException, StoreFull {
        storeBoth();
        for (Path path : List.of(state.resolve("blobs"), state.resolve("partial"), state.resolve("index"))) {
            assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(path)))
                    .isEqualTo("rwx------");
        }
    }
}
