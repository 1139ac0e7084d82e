package ringpull.store;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.core.blob.Digest;

class BlobSummariesTest {
    @ParameterizedTest
    @CsvSource({"0, ''", "1, 9", "3, 579", "4, 5579", "10, 155579"})
    void latestReturnsTheEndOfTheOrderDespiteTies(int max, String seconds) {
        BlobSummaries blobs = new BlobSummaries();
        byte number = 0;
        for (int second : List.of(5, 9, 1, 5, 7, 5)) {
            blobs.load(List.of(
                    new StoredBlob(Digest.of(new byte[] {number++}), 1, "", Set.of(), Instant.ofEpochSecond(second))));
        }

        assertThat(blobs.latest(_ -> true, max)
                        .distinct()
                        .map(row -> Long.toString(row.lastUse().getEpochSecond()))
                        .collect(Collectors.joining()))
                .isEqualTo(seconds);
    }
}
