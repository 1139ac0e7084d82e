package ringpull.store;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Collections;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.store.rocksdb.RocksBlobStore;

class WholeBlobsTest {
    @Test
    void aBlobIsStoredWhenAnyOfItsConcurrentWritersReturns(@TempDir Path state) throws Exception {
        try (RocksBlobStore store = RocksBlobStore.open(state, Config.Store.UNLIMITED, InstantSource.system());
                ExecutorService threads = Executors.newFixedThreadPool(4)) {
            for (int number = 0; number < 50; number++) {
                byte[] content = {(byte) number};
                Digest digest = Digest.of(content);
                Callable<Boolean> writer = () -> {
                    WholeBlobs.put(store, digest, ByteBuffer.wrap(content), "", "");
                    return store.summary(digest).isPresent();
                };

                assertThat(threads.invokeAll(Collections.nCopies(4, writer))).allMatch(Future::resultNow);
            }
        }
    }
}
