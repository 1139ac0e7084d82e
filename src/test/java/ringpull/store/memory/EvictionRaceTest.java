package ringpull.store.memory;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Instant;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.blob.PrivateNames;
import ringpull.core.config.Config;
import ringpull.core.config.TestConfig;
import ringpull.store.BlobSummary;
import ringpull.store.FileBlobStore;
import ringpull.store.Index;
import ringpull.store.StoreFull;
import ringpull.store.TestBlob;

/** A reader uses a blob after the store has chosen it for eviction. */
class EvictionRaceTest {
    private static final int CHUNK = TestBlob.CHUNK;

    private final TestBlob first = TestBlob.of(1, CHUNK);
    private final TestBlob used = TestBlob.of(2, CHUNK);
    private final TestBlob third = TestBlob.of(3, CHUNK);
    private final TestBlob arriving = TestBlob.of(4, 2 * CHUNK);
    private final AtomicReference<FileBlobStore> opened = new AtomicReference<>();

    /** Reads {@link #used} while {@link #first} is being evicted. */
    private Index index() {
        Index real = new ForgetfulIndex();
        return (Index) Proxy.newProxyInstance(
                Index.class.getClassLoader(), new Class<?>[] {Index.class}, (_, method, arguments) -> {
                    FileBlobStore store = opened.get();
                    if (store != null
                            && method.getName().equals("remove")
                            && first.digest().equals(arguments[0])) {
                        store.open(used.digest()).orElseThrow().close();
                    }
                    return method.invoke(real, arguments);
                });
    }

    @Test
    void anotherBlobIsEvictedInItsPlace(@TempDir Path directory) throws IOException, StoreFull {
        AtomicLong seconds = new AtomicLong();
        Config.Store quota = TestConfig.quota(3L * CHUNK);
        try (FileBlobStore store = new FileBlobStore(
                directory,
                index(),
                () -> quota,
                new PrivateNames(new byte[PrivateNames.KEY_BYTES]),
                () -> Instant.ofEpochSecond(seconds.incrementAndGet())) {}) {
            opened.set(store);
            first.store(store);
            used.store(store);
            third.store(store);

            arriving.store(store);

            assertThat(store.blobs())
                    .extracting(BlobSummary::digest)
                    .containsExactlyInAnyOrder(used.digest(), arriving.digest());
        }
    }
}
