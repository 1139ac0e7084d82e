package ringpull.store.rocksdb;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.store.TestBlob.CHUNK;

import com.google.common.io.MoreFiles;
import com.google.common.io.RecursiveDeleteOption;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.rocksdb.RocksDBException;
import ringpull.RunLog;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.store.BlobStore;
import ringpull.store.BlobSummary;
import ringpull.store.PartialBlob;
import ringpull.store.StoreFull;
import ringpull.store.TestBlob;
import ringpull.transport.Await;

/** Blobs outlive their index, or their record in it: their names prove them. */
class LostIndexTest {
    private static final TestBlob EMPTY = TestBlob.of(4, 0);

    @TempDir
    Path state;

    private final TestBlob blob = TestBlob.of(1, 2 * CHUNK + 1);
    private final TestBlob other = TestBlob.of(2, 100);

    private RocksBlobStore open() throws IOException {
        return RocksBlobStore.open(state, Config.Store.UNLIMITED, () -> Instant.parse("2026-01-01T00:00:00Z"));
    }

    private RocksBlobStore openAndVerify() throws IOException {
        RocksBlobStore store = open();
        store.verifyUnindexed(file -> Optional.of("application/" + file.sizeBytes()));
        return store;
    }

    private Path file(Digest digest) {
        return state.resolve("blobs/sha256").resolve(digest.hex());
    }

    private void storeAll() throws IOException, StoreFull {
        try (RocksBlobStore store = open()) {
            for (TestBlob each : List.of(blob, other, EMPTY)) {
                if (store.find(each.digest()).isEmpty()) {
                    each.store(store);
                }
            }
        }
    }

    private static List<Digest> held(BlobStore store) {
        return store.blobs().map(BlobSummary::digest).toList();
    }

    private void assertAllComeBack(RocksBlobStore store) throws IOException, InterruptedException {
        Await.until("all blobs are proven", () -> held(store).size() == 3);
        for (TestBlob each : List.of(blob, other, EMPTY)) {
            assertThat(file(each.digest())).hasBinaryContent(each.bytes());
            assertThat(store.ladder(each.digest())).isPresent();
        }
        assertThat(store.partials()).isEmpty();
        assertThat(store.usage().usedBytes()).isEqualTo(blob.size() + other.size());
    }

    private interface Damage {
        void to(IndexFiles index) throws IOException, RocksDBException;
    }

    @Test
    void anIndexThatCannotBeReadCostsNoBlob() throws IOException, StoreFull, RocksDBException, InterruptedException {
        List<Damage> damages = List.of(
                index -> overwrite(index.file("CURRENT")),
                index -> overwrite(index.file("MANIFEST")),
                index -> Files.delete(index.file("MANIFEST")),
                index -> flip(index.file(".sst")),
                index -> Files.delete(index.file(".sst")),
                index -> cut(index.file(".sst")),
                index -> index.tamper(db -> db.put(Records.VERSION_KEY, new byte[] {1, 2, 3})),
                index -> index.tamper(db -> db.delete(Records.VERSION_KEY)));
        IndexFiles index = new IndexFiles(state);
        for (Damage damage : damages) {
            storeAll();
            index.flush();
            damage.to(index);
            try (RocksBlobStore store = openAndVerify()) {
                assertThat(state.resolve("index.damaged")).isDirectory();
                assertAllComeBack(store);
                assertThat(store.find(other.digest()).orElseThrow().mediaType()).isEqualTo("application/100");
            }
            try (RocksBlobStore store = open()) {
                assertThat(held(store)).hasSize(3);
            }
        }
    }

    @Test
    void anIndexThatIsDeletedUnderARunningStoreCostsNoBlob() throws Exception {
        storeAll();
        try (RocksBlobStore store = openAndVerify()) {
            MoreFiles.deleteRecursively(state.resolve("index"), RecursiveDeleteOption.ALLOW_INSECURE);

            Await.until("the index is back", () -> {
                store.checkDisk();
                return Files.exists(state.resolve("index/CURRENT"))
                        && store.problems().isEmpty();
            });

            assertThat(store.find(other.digest()).orElseThrow().mediaType()).isEqualTo("application/100");
        }
        try (RocksBlobStore store = open()) {
            assertThat(held(store)).hasSize(3);
            assertThat(file(blob.digest())).hasBinaryContent(blob.bytes());
        }
    }

    private static void overwrite(Path file) throws IOException {
        Files.write(file, new byte[] {'x', 'y', 'z'});
    }

    private static void flip(Path file) throws IOException {
        byte[] bytes = Files.readAllBytes(file);
        bytes[20] ^= 4;
        Files.write(file, bytes);
    }

    private static void cut(Path file) throws IOException {
        try (RandomAccessFile open = new RandomAccessFile(file.toFile(), "rw")) {
            open.setLength(open.length() / 2);
        }
    }

    @Test
    void aDamagedRecordCostsNoBlob() throws IOException, StoreFull, RocksDBException, InterruptedException {
        byte[] key = Records.key(Records.BLOB, blob.digest());
        List<IndexFiles.Change> damages = List.of(
                db -> db.put(key, new byte[0]),
                db -> db.put(key, "garbage that is long enough to be a record".getBytes(StandardCharsets.UTF_8)),
                db -> db.put(key, Arrays.copyOf(db.get(key), db.get(key).length - 1)),
                db -> {
                    byte[] flipped = db.get(key);
                    flipped[7] ^= 1;
                    db.put(key, flipped);
                },
                db -> db.put(key, db.get(Records.key(Records.BLOB, other.digest()))),
                db -> db.put(new byte[] {'z', 1}, new byte[] {1}),
                db -> db.put(new byte[] {'b', 1}, new byte[] {1}));
        storeAll();
        for (IndexFiles.Change damage : damages) {
            new IndexFiles(state).tamper(damage);
            try (RocksBlobStore store = openAndVerify()) {
                assertAllComeBack(store);
            }
        }
    }

    @Test
    void aFileThatIsNotWhatItsNameSaysGoes() throws IOException, StoreFull, InterruptedException {
        storeAll();
        TestBlob named = TestBlob.of(3, CHUNK + 5);
        Files.write(file(named.digest()), new byte[CHUNK + 5]);
        try (RocksBlobStore store = openAndVerify()) {
            Await.until("the wrong file is found", () -> store.partials().isEmpty());
            assertThat(held(store)).hasSize(3).doesNotContain(named.digest());
            assertThat(state.resolve("partial")).isEmptyDirectory();
        }
    }

    /** No download waits for the verification of another. */
    @Test
    void blobRequestedBeforeVerificationIsServedCompletely() throws IOException, StoreFull, InterruptedException {
        storeAll();
        Files.move(state.resolve("index"), state.resolve("index.old"));
        try (RocksBlobStore store = open()) {
            assertThat(held(store)).isEmpty();
            PartialBlob wanted = store.receive(blob.digest(), blob.size());
            assertThat(wanted.presentPrefixBytes()).isEqualTo(blob.size());
            store.verifyUnindexed(_ -> Optional.empty());
            Await.until("the others are proven", () -> held(store).size() == 2); // the others: this one is in use
            wanted.complete(blob.verification(), "application/x", "");
            assertAllComeBack(store);
        }
    }

    @Test
    void anUnfinishedBlobWithoutARecordGoes() throws IOException, StoreFull, InterruptedException {
        try (RocksBlobStore store = open();
                PartialBlob partial = store.receive(blob.digest(), blob.size())) {
            partial.write(0, ByteBuffer.wrap(blob.bytes(), 0, CHUNK));
            partial.received(new ByteRange(0, CHUNK));
        }
        Files.move(state.resolve("index"), state.resolve("index.old"));
        try (RocksBlobStore store = open()) {
            assertThat(store.partials()).isEmpty();
            assertThat(state.resolve("partial")).isEmptyDirectory();
        }
    }

    @Test
    void aFileThatARequestHasCompletedMeanwhileIsNotReportedAsUnreadable() throws Exception {
        TestBlob completed = TestBlob.of(71, 200);
        TestBlob deleted = TestBlob.of(72, 300);
        open().close();
        for (TestBlob each : List.of(other, completed, deleted)) {
            Files.write(file(each.digest()), each.bytes());
        }
        List<String> lines = new CopyOnWriteArrayList<>();
        Consumer<String> reader = lines::add;
        RunLog.READERS.add(reader);
        CompletableFuture<Boolean> listed = new CompletableFuture<>();
        CompletableFuture<Optional<String>> firstType = new CompletableFuture<>();
        try (RocksBlobStore store = open()) {
            store.verifyUnindexed(_ -> {
                listed.complete(true);
                return firstType.join();
            });
            Await.until("the smallest file", listed::isDone);
            store.receive(completed.digest(), completed.size()).complete(completed.verification(), "", "");
            try (Stream<Path> all = Files.walk(state)) {
                Files.delete(all.filter(path ->
                                path.toString().contains(deleted.digest().hex()))
                        .findAny()
                        .orElseThrow());
            }
            firstType.complete(Optional.empty());

            Await.until("the true warning", () -> lines.toString().contains("unindexed blob " + deleted.digest()));
            assertThat(lines).noneMatch(line -> line.contains("unindexed blob " + completed.digest()));
            assertThat(held(store)).containsExactlyInAnyOrder(other.digest(), completed.digest());
        } finally {
            RunLog.READERS.remove(reader);
        }
    }
}
