package ringpull.catalog.tag;

import static org.assertj.core.api.Assertions.assertThat;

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
import ringpull.store.TagRecords.TagRecord;
import ringpull.store.rocksdb.RocksBlobStore;

class PinRecordsTest {
    @Test
    void newTagsDoNotEvictTheDeletionOfAPinnedOne(@TempDir Path directory) throws Exception {
        InstantSource clock = InstantSource.system();
        try (RocksBlobStore store = RocksBlobStore.open(directory, Config.Store.UNLIMITED, clock)) {
            PinRecords.start(
                    store,
                    new SharedRecords(
                            store,
                            store.tags(),
                            RecordPeers.NONE,
                            new PrivateNames(new byte[PrivateNames.KEY_BYTES]),
                            clock),
                    _ -> List.of());
            ImageName pinned = ImageName.parse("registry.test/app:stable");
            Digest root = Digest.of(new byte[1]);
            store.pins()
                    .pin(
                            PinOwner.Kind.OPERATOR,
                            "key",
                            new NamedContent(
                                    pinned.toString(),
                                    NamedContent.Kind.IMAGE,
                                    root.toString(),
                                    List.of(new NamedContent.Part(root, 1, "", pinned.source())),
                                    Instant.EPOCH));
            store.tags().record(pinned, TagRecord.of(OriginVerdict.DELETED, Instant.EPOCH));

            for (int i = 1; i <= 17_000; i++) {
                store.tags()
                        .record(
                                new ImageName(pinned.source(), "build-" + i),
                                new TagRecord(Digest.of(new byte[2]), "", 2, Instant.ofEpochSecond(i)));
            }
            store.syncTags();

            assertThat(store.tags().find(new ImageName(pinned.source(), "build-1")))
                    .isEmpty();
            assertThat(store.tags().find(pinned)).isPresent();
        }
    }
}
