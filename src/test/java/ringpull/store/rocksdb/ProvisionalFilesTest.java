package ringpull.store.rocksdb;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.time.InstantSource;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.PrivateNames;
import ringpull.core.config.Config;
import ringpull.store.BlobSummary;
import ringpull.store.PartialBlob;
import ringpull.store.PinOwner;
import ringpull.store.TestBlob;

/** Files that are received before their digest is known. */
class ProvisionalFilesTest {
    private static final ImageName VERSION = ImageName.parse("registry.test/file:1");

    private final PrivateNames names = new PrivateNames(new byte[PrivateNames.KEY_BYTES]);
    private final Digest name = names.provisional(VERSION, 1);
    private final TestBlob blob = TestBlob.of(1, TestBlob.CHUNK + 5);

    @TempDir
    Path state;

    private RocksBlobStore open() throws IOException {
        return RocksBlobStore.open(state, () -> Config.Store.UNLIMITED, names, InstantSource.system());
    }

    @Test
    void aNameBelongsToOneAttemptAndOneKeyAndNoClientCanUseIt() {
        PrivateNames others = new PrivateNames(blob.digest().bytes());

        assertThat(name).isNotIn(names.provisional(VERSION, 2), others.provisional(VERSION, 1));
        assertThat(names.attemptMarker(VERSION)).isNotEqualTo(others.attemptMarker(VERSION));
        assertThat(Digest.tryParse(name.encode())).isEmpty();
        assertThat(name + name.fileName()).doesNotContain(name.hex().substring(0, 16));
    }

    @Test
    void theFileIsNotListedAndIsDeletedByARestart() throws Exception {
        try (RocksBlobStore store = open()) {
            blob.deliver(store.receive(name, blob.size()), 0);
            assertThat(store.partials()).isEmpty();
            assertThat(state.resolve("private/partial")).isNotEmptyDirectory();
        }
        try (RocksBlobStore store = open()) {
            assertThat(state.resolve("private/partial")).isEmptyDirectory();
            assertThat(store.usage().usedBytes() + store.usage().reservedBytes())
                    .isZero();
        }
    }

    @Test
    void membersCanStillReadAnAdoptedFileUnderItsProvisionalName() throws Exception {
        Digest fromNetwork = Digest.ofBytes(name.bytes());
        try (RocksBlobStore store = open();
                PinOwner owner = store.pinOwner();
                PartialBlob partial = store.receive(name, blob.size())) {
            blob.deliver(partial, 0);
            blob.deliver(partial, 1);
            assertThat(store.open(fromNetwork)).isEmpty();

            store.adopt(name, blob.verification(), owner);

            assertThat(store.blobs()).extracting(BlobSummary::digest).containsExactly(blob.digest());
            assertThat(owner.pinned()).containsOnlyKeys(blob.digest());
            assertThat(store.usage().usedBytes() + store.usage().reservedBytes())
                    .isEqualTo(blob.size());
            try (BlobFile file = store.open(fromNetwork).orElseThrow()) {
                assertThat(file.read(new ByteRange(0, blob.size()))).isEqualTo(blob.bytes());
            }
        }
    }
}
