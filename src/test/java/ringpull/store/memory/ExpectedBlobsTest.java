package ringpull.store.memory;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.InstantSource;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.blob.Digest;
import ringpull.core.blob.PrivateNames;
import ringpull.core.config.Config;
import ringpull.core.config.TestConfig;
import ringpull.store.FileBlobStore;
import ringpull.store.TestBlob;

/** A node computes the space for a handover while other blobs of that handover arrive. */
class ExpectedBlobsTest {
    @Test
    void aBlobCountsOnceWhileItsDownloadStartsAndEnds(@TempDir Path directory) throws Exception {
        List<TestBlob> blobs = IntStream.range(0, 100)
                .mapToObj(seed -> TestBlob.of(seed, 1000))
                .toList();
        Map<Digest, Long> sizes = blobs.stream().collect(Collectors.toMap(TestBlob::digest, _ -> 1000L));
        Config.Store quota = TestConfig.quota(1 << 20);
        PrivateNames names = new PrivateNames(new byte[PrivateNames.KEY_BYTES]);
        Set<Long> sums = new HashSet<>();
        try (FileBlobStore store = new FileBlobStore(
                        directory, new ForgetfulIndex(), () -> quota, names, InstantSource.system()) {};
                ExecutorService writer = Executors.newSingleThreadExecutor()) {
            TestBlob.of(-1, 7).store(store);
            for (TestBlob blob : blobs) {
                Future<?> stored = writer.submit(() -> blob.store(store));
                do {
                    sums.add(store.bytesWith(sizes));
                } while (!stored.isDone());
                stored.get();
            }
        }

        assertThat(sums).containsExactly(100_007L);
    }
}
