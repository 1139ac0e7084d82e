package ringpull.store.rocksdb;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Repository;
import ringpull.core.config.Config;
import ringpull.store.TagRecords;
import ringpull.store.WholeBlobs;

/** A store without records of digests gets them from its tags and manifests, once. */
class StoredManifestsTest {
    private static final Repository APP = new Repository("registry.test", "team/app");
    private static final Repository OTHER = new Repository("registry.test", "team/other");
    private static final byte[] MANIFEST = "{}".getBytes(StandardCharsets.UTF_8);
    private static final Digest BY_DIGEST = Digest.of(MANIFEST);
    private static final Digest BY_TAG = Digest.of(new byte[1]);

    @TempDir
    Path state;

    private RocksBlobStore open() throws IOException {
        return RocksBlobStore.open(state, Config.Store.UNLIMITED, InstantSource.system());
    }

    private static boolean hasServed(RocksBlobStore store, Repository repository, Digest manifest) {
        return store.tags().find(new ImageName(repository, manifest.toString())).isPresent();
    }

    @Test
    void aRequestUnderAnotherNameAfterTheMigrationCountsForNothing() throws Exception {
        try (RocksBlobStore store = open()) {
            WholeBlobs.put(
                    store,
                    BY_DIGEST,
                    ByteBuffer.wrap(MANIFEST),
                    "application/vnd.oci.image.manifest.v1+json",
                    APP.wireName());
            store.tags().record(new ImageName(APP, "v1"), new TagRecords.TagRecord(BY_TAG, "", 1, Instant.now()));
        }
        IndexFiles.forgetMigrations(state);
        try (RocksBlobStore store = open()) {
            store.noteSource(BY_DIGEST, OTHER.wireName());
        }

        try (RocksBlobStore store = open()) {
            assertThat(hasServed(store, APP, BY_DIGEST)).isTrue();
            assertThat(hasServed(store, APP, BY_TAG)).isTrue();
            assertThat(hasServed(store, OTHER, BY_DIGEST)).isFalse();
        }
    }
}
