package ringpull.store.rocksdb;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.config.Config;
import ringpull.store.EvictionOrder;
import ringpull.store.TestBlob;

/** A pinned blob that stays unreadable makes way for a download only after ten minutes on a working disk, and never as the last copy. */
class BadSectorTest {
    private final TestBlob blob = TestBlob.of(1, 100);
    private volatile Instant now = Instant.parse("2026-01-01T00:00:00Z");

    @TempDir
    Path state;

    private RocksBlobStore store;

    @BeforeEach
    void breakPinnedBlob() throws Exception {
        store = RocksBlobStore.open(state, Config.Store.UNLIMITED, () -> now);
        blob.store(store);
        store.pinOwner().pin(Map.of(blob.digest(), (long) blob.size()));
        store.recordAll();
        Path file = store.fileOf(blob.digest());
        Files.delete(file);
        Files.createSymbolicLink(file, file); // a loop cannot be opened
        store.setAside(blob.digest(), new BlobFile.Unreadable(new ByteRange(0, 1), new IOException("bad sector")));
    }

    @AfterEach
    void close() {
        store.close();
    }

    private void holdElsewhere() {
        store.evictions().askRing(_ -> true, () -> _ -> EvictionOrder.Copies.NONE);
    }

    private boolean isKeptAfter(int minutes) {
        now = now.plus(Duration.ofMinutes(minutes));
        store.checkDisk();
        return Files.isSymbolicLink(store.fileOf(blob.digest()));
    }

    @Test
    void theLastCopyStaysAlthoughItHasAnOrigin() {
        assertThat(isKeptAfter(60)).isTrue();
    }

    @Test
    void aCopyThatAnotherNodeHasGoesAfterTenMinutes() {
        holdElsewhere();

        assertThat(isKeptAfter(9)).isTrue();
        assertThat(isKeptAfter(2)).isFalse();
        assertThat(store.problems()).isEmpty();
    }

    @Test
    void theTimeStartsAgainAfterAFaultOfTheStore() throws IOException {
        holdElsewhere();
        Path obstacle = Files.createDirectories(state.resolve("partial/probe/obstacle"));
        store.reportFault(new IOException("the disk fails"));
        assertThat(isKeptAfter(60)).isTrue();

        Files.delete(obstacle);
        Files.deleteIfExists(state.resolve("partial/probe"));
        store.checkDisk();
        store.checkDisk();

        assertThat(isKeptAfter(9)).isTrue();
        assertThat(isKeptAfter(2)).isFalse();
    }
}
