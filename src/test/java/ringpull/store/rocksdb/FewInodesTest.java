package ringpull.store.rocksdb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;
import ringpull.host.os.Disk;
import ringpull.host.os.TestMount;
import ringpull.store.StoreFull;
import ringpull.store.StoredBlob;
import ringpull.store.TestBlob;

class FewInodesTest extends MountedStore {
    @Override
    TestMount mount(Path at) throws IOException, InterruptedException {
        return TestMount.tmpfs(at, "size=32m,nr_inodes=200");
    }

    @Test
    void smallBlobsLeaveInodesFreeAndEvictNoAddedFile() throws IOException, StoreFull {
        try (RocksBlobStore store = open()) {
            Digest added = TestBlob.of(0, 100).store(store).digest();
            store.noteSource(added, StoredBlob.ADDED);
            for (int i = 1; i < 400; i++) {
                store.noteSource(TestBlob.of(i, 100).store(store).digest(), "registry.test/app");
            }

            assertThat(Disk.inodes(mountPoint).free()).isBetween(15L, 25L);
            assertThat(store.find(added)).isPresent();
        }
    }

    @Test
    void recordsAreReadWhileTheIndexCannotBeWritten() throws IOException, Database.Damaged {
        FilledStore.fill(mountPoint.resolve("state"), 2, 100, Instant.EPOCH);
        Database database = new Database(mountPoint.resolve("state/index"));
        try (RocksIndex index = RocksIndex.open(database)) {
            assertThatThrownBy(() -> Files.write(mountPoint.resolve("other"), new byte[32 << 20]))
                    .isInstanceOf(IOException.class);
            assertThatThrownBy(() -> index.ladder(FilledStore.digest(0), List.of(new byte[8 << 20])))
                    .isInstanceOf(IOException.class);

            assertThat(index.blob(FilledStore.digest(1))).isPresent();

            Files.delete(mountPoint.resolve("other"));
            index.remove(FilledStore.digest(1));
            assertThat(index.blob(FilledStore.digest(1))).isEmpty();
        }
    }
}
