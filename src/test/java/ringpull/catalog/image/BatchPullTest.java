package ringpull.catalog.image;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ContentPart;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Blobs;
import ringpull.fetch.Delivery;
import ringpull.fetch.PlainBlobs;

class BatchPullTest {
    @Test
    void batchesAreBoundedAndEndWhenTheyBringNothing() throws Exception {
        Map<ContentPart, Source> parts = new LinkedHashMap<>();
        for (byte i = 0; i < 100; i++) {
            parts.put(ContentPart.file(Digest.of(new byte[] {i}), 100_000), Source.RING_ONLY);
        }
        List<Integer> batches = new ArrayList<>();
        Blobs nobody = new PlainBlobs() {
            @Override
            public Delivery deliver(BlobRequest request) {
                throw new AssertionError(request);
            }

            @Override
            public Map<Digest, String> downloadBatch(Map<BlobRequest, Long> sizes) {
                batches.add(sizes.size());
                return Map.of();
            }
        };

        assertThat(new BatchPull(parts, nobody, _ -> {}).run()).isEmpty();
        assertThat(batches).containsExactly(10, 10, 10);
    }
}
