package ringpull.store.rocksdb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static ringpull.store.TestBlob.CHUNK;

import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.blob.Digest;
import ringpull.core.blob.PrivateNames;
import ringpull.core.config.Config;
import ringpull.core.config.TestConfig;
import ringpull.host.os.Disk;
import ringpull.store.BlobSummary;
import ringpull.store.FileBlobStore;
import ringpull.store.Index;
import ringpull.store.NamedContent;
import ringpull.store.PartialBlob;
import ringpull.store.PinOwner;
import ringpull.store.StoredBlob;
import ringpull.store.TestBlob;

/** The order in which the store writes files and records, with an index that can fail and lose its unsynced removals. */
class SyncOrderTest {
    private static final Config.Store QUOTA = TestConfig.quota(4L * CHUNK);

    private final TestBlob blob = TestBlob.of(1, 2 * CHUNK);
    private final TestBlob other = TestBlob.of(2, CHUNK);

    @TempDir
    Path state;

    @SuppressWarnings("NullAway.Init")
    private FaultyIndex index;

    @SuppressWarnings("NullAway.Init")
    private FileBlobStore store;

    /** Holds removals back until the next durable write, as the page cache may. */
    private static final class FaultyIndex implements InvocationHandler {
        private final Index real;
        private final List<Digest> unsynced = new ArrayList<>();
        private volatile boolean isFailing;
        private volatile int syncs;

        FaultyIndex(Index real) {
            this.real = real;
        }

        @Override
        public synchronized @Nullable Object invoke(Object proxy, Method method, Object[] arguments) throws Throwable {
            String name = method.getName();
            if (isFailing && !name.equals("close")) {
                throw new IOException("the disk has failed");
            }
            if (name.equals("remove")) {
                unsynced.add((Digest) arguments[0]);
                return null;
            }
            if (Set.of("complete", "demote", "purge").contains(name)
                    || (name.equals("partial") && (boolean) arguments[2])) {
                for (Digest digest : unsynced) {
                    real.remove(digest);
                }
                unsynced.clear();
                syncs++;
            }
            try {
                return method.invoke(real, arguments);
            } catch (InvocationTargetException e) {
                throw e.getTargetException();
            }
        }
    }

    @BeforeEach
    void open() throws Exception {
        index = new FaultyIndex(RocksIndex.open(new Database(state.resolve("index"))));
        Index proxy = (Index) Proxy.newProxyInstance(Index.class.getClassLoader(), new Class<?>[] {Index.class}, index);
        PrivateNames names = new PrivateNames(new byte[PrivateNames.KEY_BYTES]);
        store = new FileBlobStore(state, proxy, () -> QUOTA, names, () -> Instant.EPOCH) {};
    }

    @AfterEach
    void close() {
        store.close();
    }

    /** @param unsynced the blobs whose bytes are lost */
    private void cutPower(TestBlob... unsynced) throws Exception {
        index.isFailing = true;
        store.close();
        for (TestBlob lost : unsynced) {
            Files.write(store.fileOf(lost.digest()), new byte[lost.size()]);
        }
        open();
    }

    private void storeDurably(TestBlob each) throws Exception {
        each.store(store);
        store.sync(List.of(each.digest()));
    }

    private void pin(TestBlob... blobs) throws Exception {
        List<NamedContent.Part> parts = new ArrayList<>();
        for (TestBlob each : blobs) {
            parts.add(new NamedContent.Part(each.digest(), each.size(), "", ""));
        }
        NamedContent content = new NamedContent("app", NamedContent.Kind.IMAGE, "1", parts, Instant.EPOCH);
        store.pins().pin(PinOwner.Kind.MOUNT, "/mnt", content);
    }

    private void add(TestBlob each) throws Exception {
        ByteBuffer bytes = ByteBuffer.wrap(each.bytes());
        try (PinOwner owner = store.pinOwner()) {
            store.add(each.size(), owner, into -> {
                int length = into.remaining();
                into.put(bytes.slice(bytes.position(), length));
                bytes.position(bytes.position() + length);
                return length;
            });
        }
    }

    @Test
    void theRecordOfARemovedBlobDoesNotDescribeItsNextDownload() throws Exception {
        storeDurably(blob);
        store.remove(blob.digest());
        blob.store(store);

        cutPower(blob);

        assertThat(store.blobs()).isEmpty();
    }

    @Test
    void theRecordOfARemovedBlobDoesNotDescribeAnAddedFile() throws Exception {
        storeDurably(blob);
        store.remove(blob.digest());
        add(blob);

        cutPower(blob);

        assertThat(store.blobs()).isEmpty();
    }

    @Test
    void aBlobIsNotStoredAgainWhileItsOldRecordCannotBeRemoved() throws Exception {
        storeDurably(blob);
        index.isFailing = true;
        assertThat(store.remove(blob.digest())).isTrue();
        assertThatIOException().isThrownBy(() -> blob.store(store));

        index.isFailing = false;
        blob.store(store);
        cutPower(blob);

        assertThat(store.blobs()).isEmpty();
    }

    @Test
    void theChunksOfADiscardedDownloadAreNotPresentInTheNextOne() throws Exception {
        try (PartialBlob first = store.receive(blob.digest(), blob.size())) {
            blob.deliver(first, 0);
        }
        store.receive(blob.digest(), blob.size()).discard();
        var _ = store.receive(blob.digest(), blob.size());
        Path partial = state.resolve("partial").resolve(blob.digest().hex());
        index.isFailing = true;
        store.close();
        Files.write(partial, new byte[blob.size()]); // closing has removed the empty file, which a power cut would not

        open();

        assertThat(store.partials()).isEmpty();
    }

    @Test
    void evictionsAndDownloadsDoNotWaitForTheIndex() throws Exception {
        storeDurably(blob);
        int before = index.syncs;

        for (int i = 0; i < 10; i++) {
            TestBlob.of(10 + i, 3 * CHUNK).store(store);
        }

        assertThat(store.blobs()).hasSize(1);
        assertThat(index.syncs).isEqualTo(before);
    }

    @Test
    void manyBlobsAreRecordedWithOneSyncOfTheIndex() throws Exception {
        List<Digest> digests = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            digests.add(TestBlob.of(i, 100).store(store).digest());
        }

        store.sync(digests);

        assertThat(index.syncs).isOne();
        cutPower();
        assertThat(store.blobs()).hasSize(100);
    }

    @Test
    void aPinnedBlobIsRecordedAndItsPinIsNotWrittenOtherwise() throws Exception {
        blob.store(store);
        index.isFailing = true;
        assertThatIOException().isThrownBy(() -> pin(blob));
        assertThat(state.resolve("pins")).isEmptyDirectory();

        index.isFailing = false;
        pin(blob);
        cutPower();

        assertThat(store.find(blob.digest())).isPresent();
        assertThat(store.pins().all()).hasSize(1);
    }

    @Test
    void aFileThatCannotBeSyncedFailsThePinAndIsRemoved() throws Exception {
        blob.store(store);
        other.store(store);
        Files.delete(store.fileOf(blob.digest()));
        Files.createSymbolicLink(store.fileOf(blob.digest()), Path.of("/dev/null")); // its fsync fails

        assertThatIOException().isThrownBy(() -> pin(blob, other));

        assertThat(store.pins().all()).isEmpty();
        assertThat(store.find(blob.digest())).isEmpty();
        assertThatIOException().isThrownBy(() -> store.sync(List.of(blob.digest())));
        cutPower();
        assertThat(store.blobs()).extracting(BlobSummary::digest).containsExactly(other.digest());
    }

    @Test
    void aSyncSavesThatADownloadedBlobWasAlsoAdded() throws Exception {
        storeDurably(blob);
        store.noteSource(blob.digest(), StoredBlob.ADDED);

        store.sync(List.of(blob.digest()));

        cutPower();
        assertThat(store.find(blob.digest()).orElseThrow().sources()).contains(StoredBlob.ADDED);
    }

    @Test
    void addingABlobAgainRestoresItsMissingFile() throws Exception {
        storeDurably(blob);
        Files.delete(store.fileOf(blob.digest()));

        add(blob);

        assertThat(store.fileOf(blob.digest())).hasBinaryContent(blob.bytes());
    }

    @Test
    void aRepeatedPinIsWrittenAgain() throws Exception {
        blob.store(store);
        pin(blob);
        try (Stream<Path> records = Files.list(state.resolve("pins"))) {
            Files.delete(records.findAny().orElseThrow()); // as after an unpin whose sync has failed
        }

        pin(blob);

        cutPower();
        assertThat(store.pins().all()).hasSize(1);
    }

    /** Release 0.2.0 could leave the first of these files after a power cut. All are newer than their records, as in a copy. */
    @Test
    void aFileThatWasNeverWrittenIsRemovedAndIntactOnesKeepTheirRecords() throws Exception {
        storeDurably(blob);
        storeDurably(other);
        TestBlob empty = TestBlob.of(3, 0);
        storeDurably(empty);
        List<StoredBlob> intact = List.of(
                store.find(other.digest()).orElseThrow(),
                store.find(empty.digest()).orElseThrow());
        store.close();
        IndexFiles.forgetMigrations(state);
        Disk.create(store.fileOf(blob.digest()), blob.size());
        assertThat(store.fileOf(blob.digest())).hasBinaryContent(new byte[blob.size()]); // now they are cached

        open();

        assertThat(store.blobs().flatMap(one -> store.find(one.digest()).stream()))
                .containsExactlyInAnyOrderElementsOf(intact);
        assertThat(store.fileOf(blob.digest())).doesNotExist();
    }
}
