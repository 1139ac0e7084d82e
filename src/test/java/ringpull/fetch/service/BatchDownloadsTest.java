package ringpull.fetch.service;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.cluster.ring.Ladders;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.limits.RateLimiter;
import ringpull.core.metrics.Meters;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.FetchFixture;
import ringpull.fetch.Sources;
import ringpull.fetch.TestFetchers;
import ringpull.fetch.TestHolders;
import ringpull.store.PartialBlob;

class BatchDownloadsTest extends FetchFixture {
    private final byte[] first = bytes(100, 2);
    private final byte[] second = bytes(200, 3);
    private final List<List<Digest>> requests = new ArrayList<>();
    private List<byte[]> response = List.of(first, second);
    private final RateLimiter limit = new RateLimiter(0, System::nanoTime);
    private final Fetcher batching = TestFetchers.of(
            store,
            new Sources(ring, Ladders.NONE, transport, limit, origin, (_, digests) -> {
                requests.add(digests);
                return response.stream().map(ByteString::copyFrom).toList();
            }),
            journal,
            new Meters(metrics));

    @BeforeEach
    void announce() {
        toClose.add(batching);
        ring.announce(Digest.of(second), TestHolders.member(1), second.length);
    }

    private Set<Digest> download() throws InterruptedException {
        Map<BlobRequest, Long> sizes = new LinkedHashMap<>();
        for (byte[] blob : List.of(first, second)) {
            sizes.put(new BlobRequest(Digest.of(blob), ContentKind.BLOB, Optional.of(REPOSITORY)), (long) blob.length);
        }
        return batching.downloadBatch(sizes).keySet();
    }

    @Test
    void blobsAreStoredWithTheirSourceAndRequestedOnce() throws Exception {
        assertThat(download()).hasSize(2);
        assertThat(download()).isEmpty();

        assertThat(requests).hasSize(1);
        assertThat(stored(Digest.of(first))).isEqualTo(first);
        assertThat(store.find(Digest.of(first)).orElseThrow().sources()).containsExactly(REPOSITORY.wireName());
        assertThat(count("ringpull.received.bytes", "peer")).isEqualTo(300);
    }

    @Test
    void wrongBytesAreNotStoredAndTheirHolderGetsNoFurtherBatch() throws Exception {
        response = List.of(first, bytes(second.length, 4));

        assertThat(download()).containsExactly(Digest.of(first));
        assertThat(download()).isEmpty();

        assertThat(store.find(Digest.of(second))).isEmpty();
        assertThat(requests).hasSize(1);
    }

    @Test
    void aHolderThatRefusesABatchGetsNoFurtherOne() throws Exception {
        response = List.of();

        assertThat(download()).isEmpty();
        assertThat(download()).isEmpty();

        assertThat(requests).hasSize(1);
    }

    @Test
    void unverifiedBytesOfAnEarlierDownloadAreReplaced() throws Exception {
        try (PartialBlob left = store.receive(Digest.of(first), first.length)) {
            left.write(0, ByteBuffer.allocate(first.length));
            left.received(new ByteRange(0, first.length));
        }

        assertThat(download()).hasSize(2);

        assertThat(stored(Digest.of(first))).isEqualTo(first);
    }

    @Test
    void batchesDoNotBypassTheDownloadLimit() throws Exception {
        limit.setLimit(1 << 20);

        assertThat(download()).isEmpty();
        assertThat(requests).isEmpty();
    }
}
