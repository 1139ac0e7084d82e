package ringpull.store.rocksdb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import org.junit.jupiter.api.Test;
import ringpull.core.config.ConfigFile;
import ringpull.host.os.Disk;
import ringpull.host.os.TestMount;
import ringpull.store.PinOwner;
import ringpull.store.StoreFull;
import ringpull.store.TestBlob;

/** The default limits, on a file system that other programs have mostly filled. One MiB is one percent. */
class BusyDiskTest extends MountedStore {
    private static final int MIB = 1 << 20;

    private volatile Instant now = Instant.parse("2026-01-01T00:00:00Z");

    @Override
    TestMount mount(Path at) throws IOException, InterruptedException {
        return TestMount.tmpfs(at, "size=100m");
    }

    private RocksBlobStore openWithDefaults() throws IOException {
        return RocksBlobStore.open(
                mountPoint.resolve("state"), ConfigFile.defaults().store(), () -> now);
    }

    private void leaveFree(int mib) throws IOException {
        assertThat(Disk.create(mountPoint.resolve("images"), free() - (long) mib * MIB))
                .isEqualTo(Disk.Allocation.ALLOCATED);
    }

    private static TestBlob pin(TestBlob blob, PinOwner owner, RocksBlobStore store) throws IOException, StoreFull {
        owner.pin(Map.of(blob.digest(), (long) blob.size()));
        blob.store(store);
        return blob;
    }

    @Test
    void smallFilesFitBesideAPinnedModelAt84Percent() throws IOException, StoreFull {
        try (RocksBlobStore store = openWithDefaults();
                PinOwner mount = store.pinOwner()) {
            pin(TestBlob.of(1, 15 * MIB), mount, store);
            leaveFree(16);

            TestBlob.of(2, 1000).store(store);
            pin(TestBlob.of(3, 9), mount, store);
            store.makeRoom();

            assertThat(store.blobs()).hasSize(3);
            assertThat(store.capacity().key()).isEqualTo("min_free");
            assertThat(store.capacity().availableBytes()).isBetween(1L, MIB / 2L);
            assertThatThrownBy(() -> mount.checkSpace(MIB))
                    .hasMessageContaining("[store] min_free")
                    .hasMessageNotContaining("quota");
        }
    }

    @Test
    void reservationsOutsideTheStoreEvictTheCacheAndExcludeEachOther() throws IOException, StoreFull {
        try (RocksBlobStore store = openWithDefaults();
                PinOwner second = store.pinOwner()) {
            TestBlob.of(1, 15 * MIB).store(store);
            leaveFree(30);

            try (PinOwner first = store.pinOwner()) {
                store.reserveOutside(first, 25L * MIB); // more than the quota
                assertThat(store.blobs()).isEmpty();
                assertThatThrownBy(() -> store.reserveOutside(second, 25L * MIB))
                        .hasMessageContaining("[store] min_free")
                        .hasMessageNotContaining("quota");
            }
            store.reserveOutside(second, 25L * MIB);
        }
    }

    @Test
    void pinnedContentMayTakeMoreThanTheCacheUntilAnHourAfterItsRelease() throws IOException, StoreFull {
        try (RocksBlobStore store = openWithDefaults()) {
            leaveFree(23);
            TestBlob model = TestBlob.of(1, 6 * MIB);
            assertThatThrownBy(() -> model.store(store)).isInstanceOf(StoreFull.class);

            try (PinOwner mount = store.pinOwner()) {
                pin(model, mount, store);
            }
            now = now.plus(Duration.ofMinutes(59));
            store.makeRoom();
            assertThat(store.find(model.digest())).isPresent();

            now = now.plus(Duration.ofMinutes(2));
            store.makeRoom();
            assertThat(store.blobs()).isEmpty();
        }
    }
}
