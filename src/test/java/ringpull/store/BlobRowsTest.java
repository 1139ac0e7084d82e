package ringpull.store;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;
import ringpull.store.rocksdb.FilledStore;

class BlobRowsTest {
    @Test
    void itBehavesLikeAMapAndReusesRows() {
        Random random = new Random(1);
        BlobRows rows = new BlobRows(1);
        Map<Digest, Long> expected = new HashMap<>();
        for (long step = 1; step < 50_000; step++) {
            Digest digest = FilledStore.digest(random.nextInt(2_000));
            int row = rows.find(digest);
            assertThat(row == BlobRows.NONE ? null : rows.get(row, 0)).isEqualTo(expected.get(digest));
            if (row != BlobRows.NONE && random.nextBoolean()) {
                assertThat(rows.digest(row)).isEqualTo(digest);
                rows.remove(row);
                expected.remove(digest);
            } else {
                rows.set(rows.put(digest), 0, step);
                expected.put(digest, step);
            }
        }
        assertThat(rows.end()).isLessThan(2_000);
    }
}
