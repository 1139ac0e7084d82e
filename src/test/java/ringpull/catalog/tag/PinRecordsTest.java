package ringpull.catalog.tag;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.cluster.records.RecordPeers;
import ringpull.cluster.records.SharedRecords;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.OriginVerdict;
import ringpull.core.blob.PrivateNames;
import ringpull.core.config.Config;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.StoreFull;
import ringpull.store.TagRecords.TagRecord;
import ringpull.store.TestBlob;
import ringpull.store.rocksdb.RocksBlobStore;

class PinRecordsTest {
    private static final ImageName PINNED = ImageName.parse("registry.test/app:stable");

    private static SharedRecords follow(RocksBlobStore store) {
        SharedRecords shared = new SharedRecords(
                store,
                store.tags(),
                RecordPeers.NONE,
                new PrivateNames(new byte[PrivateNames.KEY_BYTES]),
                InstantSource.system());
        PinRecords.start(store, shared, _ -> List.of());
        return shared;
    }

    private static void pin(RocksBlobStore store, TestBlob root) throws IOException, StoreFull {
        List<NamedContent.Part> parts = List.of(new NamedContent.Part(root.digest(), root.size(), "", PINNED.source()));
        store.pins()
                .pin(
                        PinOwner.Kind.PREFETCH,
                        "entry",
                        new NamedContent(
                                PINNED.toString(),
                                NamedContent.Kind.IMAGE,
                                root.digest().toString(),
                                parts,
                                Instant.EPOCH));
    }

    @Test
    void thePreviousVersionStandsInWhileAPrefetchLacksTheNextOne(@TempDir Path directory) throws Exception {
        InstantSource clock = InstantSource.system();
        try (RocksBlobStore store = RocksBlobStore.open(directory, Config.Store.UNLIMITED, clock)) {
            SharedRecords shared = follow(store);
            TestBlob previous = TestBlob.of(1, 10);
            TestBlob next = TestBlob.of(2, 10);
            ImageName key = PinRecords.pinnedKeys(PINNED).getFirst();
            previous.store(store);
            pin(store, previous);

            pin(store, next);
            assertThat(shared.own(key).map(SharedRecords.Found::digest)).contains(previous.digest());
            next.store(store);
            pin(store, next);
            assertThat(shared.own(key).map(SharedRecords.Found::digest)).contains(next.digest());
        }
    }

    @Test
    void newTagsDoNotEvictTheDeletionOfAPinnedOne(@TempDir Path directory) throws Exception {
        InstantSource clock = InstantSource.system();
        try (RocksBlobStore store = RocksBlobStore.open(directory, Config.Store.UNLIMITED, clock)) {
            follow(store);
            pin(store, TestBlob.of(1, 10));
            store.tags().record(PINNED, TagRecord.of(OriginVerdict.DELETED, Instant.EPOCH));

            for (int i = 1; i <= 17_000; i++) {
                store.tags()
                        .record(
                                new ImageName(PINNED.source(), "build-" + i),
                                new TagRecord(Digest.of(new byte[2]), "", 2, Instant.ofEpochSecond(i)));
            }
            store.syncTags();

            assertThat(store.tags().find(new ImageName(PINNED.source(), "build-1")))
                    .isEmpty();
            assertThat(store.tags().find(PINNED)).isPresent();
        }
    }
}
