package ringpull.cluster.records;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.NameMark;
import ringpull.core.blob.PrivateNames;
import ringpull.store.BlobStore;
import ringpull.store.BlobSummary;
import ringpull.store.StoredBlob;
import ringpull.store.TagRecords;
import ringpull.store.TagRecords.TagRecord;
import ringpull.store.WholeBlobs;
import ringpull.store.memory.MemoryBlobStore;

class SharedRecordsTest {
    private static final ImageName KEY = SharedRecords.key("https://files.test/a", "latest");
    private static final Digest MARKER = NameMark.digest(KEY);

    private final MemoryBlobStore store = MemoryBlobStore.create();
    private final Set<Digest> inventory = ConcurrentHashMap.newKeySet();

    @AfterEach
    void close() {
        store.close();
    }

    /** As in the daemon, the store's own changes reach the inventory first. */
    private SharedRecords start() {
        inventory.clear();
        store.listen(new BlobStore.Listener() {
            @Override
            public void added(StoredBlob blob) {}

            @Override
            public void removed(Digest digest) {
                inventory.remove(digest);
            }
        });
        RecordPeers peers = new RecordPeers() {
            @Override
            public void announce(Digest marker, boolean isOn) {
                var _ = isOn ? inventory.add(marker) : inventory.remove(marker);
            }
        };
        return new SharedRecords(
                store, store.tags(), peers, new PrivateNames(new byte[PrivateNames.KEY_BYTES]), InstantSource.system());
    }

    private static Digest digest(String text) {
        return Digest.of(text.getBytes(UTF_8));
    }

    private Digest store(String text) throws Exception {
        WholeBlobs.put(store, digest(text), ByteBuffer.wrap(text.getBytes(UTF_8)), "", "");
        return digest(text);
    }

    @Test
    void aRecordIsAnnouncedExactlyWhileItsBlobIsStored() throws Exception {
        SharedRecords records = start();

        records.put(KEY, digest("first"), "", 5);
        assertThat(inventory).isEmpty();
        store("first");
        assertThat(inventory).containsExactly(MARKER);
        assertThat(store.blobs()).map(BlobSummary::digest).containsExactly(digest("first"));

        records.put(KEY, store("second"), "", 6);
        store.remove(digest("first"));
        assertThat(inventory).containsExactly(MARKER);
        store.remove(digest("second"));
        assertThat(inventory).isEmpty();
    }

    @Test
    void aRestartAnnouncesSharedRecordsAndImportedTagsButNoOtherTag() throws Exception {
        ImageName imported = ImageName.parse("registry.test/imported:1");
        SharedRecords records = start();
        records.put(KEY, store("file"), "", 4);
        records.put(TagRecords.imported(imported), store("manifest"), "", 8);
        store.tags().record(ImageName.parse("registry.test/pulled:1"), new TagRecord(store("x"), "", 1, Instant.now()));

        assertThat(start().isAnnounced(imported)).isTrue();
        assertThat(inventory).containsExactlyInAnyOrder(MARKER, NameMark.digest(imported));
    }

    @Test
    void theMarkerOutlastsABlobWithItsDigest() throws Exception {
        Digest old = store("ringpull: an image of this name is here\n" + KEY.wireName() + "\n");
        start().put(KEY, store("file"), "", 4);

        store.remove(old);

        assertThat(inventory).containsExactly(old);
    }

    @Test
    void anOlderRecordOfAnotherMemberDoesNotReplaceThisNodes() {
        SharedRecords records = start();
        records.put(KEY, digest("own"), "", 3);

        records.adopt(KEY, new TagRecord(digest("older"), "", 5, Instant.now().minusSeconds(60)));

        assertThat(records.own(KEY).orElseThrow().digest()).isEqualTo(digest("own"));
    }

    @Test
    void aSecondCallerWaitsAndTakesOverIfTheFirstBuildsNothing() throws Exception {
        SharedRecords records = start();
        CompletableFuture<Optional<String>> waitedFor = new CompletableFuture<>();
        BuildTurn.Waiter waiter = new BuildTurn.Waiter() {
            @Override
            public boolean isDone() {
                return false;
            }

            @Override
            public void waitsFor(Optional<String> builder) {
                waitedFor.complete(builder);
            }
        };
        FutureTask<Optional<BuildTurn>> second = new FutureTask<>(() -> records.buildOnce(KEY, true, waiter));

        try (var _ = records.buildOnce(KEY, true, waiter).orElseThrow()) {
            Thread.startVirtualThread(second);
            assertThat(waitedFor.get(1, TimeUnit.MINUTES)).isEmpty();
            assertThat(second.isDone()).isFalse();
        }

        second.get(1, TimeUnit.MINUTES).orElseThrow().close();
    }
}
