package ringpull.store;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.store.EvictionOrder.Copies;
import ringpull.store.EvictionOrder.Loss;

class EvictionOrderTest {
    private static final Instant NOW = Instant.parse("2026-01-01T00:00:00Z");
    private static final Copies KEEPER = new Copies(49, 2, true);
    private static final Copies SPARE = new Copies(49, 2, false);
    private static final Copies POPULAR = new Copies(49, 30, false);

    private record Blob(String name, Instant lastUse, long freedBytes, Loss loss, Copies copies)
            implements EvictionOrder.Entry {}

    private static Blob blob(String name, Duration unused, long bytes, Loss loss, Copies copies) {
        return new Blob(name, NOW.minus(unused), bytes, loss, copies);
    }

    private static List<String> order(long bytes, Blob... blobs) {
        return EvictionOrder.choose(
                        new Amount(0, bytes),
                        List.of(blobs).reversed().stream()
                                .sorted(Comparator.comparing(Blob::lastUse))
                                .iterator(),
                        Stream.of(blobs).mapToLong(Blob::freedBytes).sum(),
                        NOW,
                        Blob::loss,
                        Blob::copies)
                .stream()
                .map(Blob::name)
                .toList();
    }

    @Test
    void coldBlobsAreEvictedByWhatTheRingLoses() {
        Blob[] blobs = {
            blob("added", Duration.ofDays(90), 1, Loss.CONTENT, Copies.NONE),
            blob("added, keeper", Duration.ofDays(8), 1, Loss.CONTENT, KEEPER),
            blob("keeper", Duration.ofDays(7), 1, Loss.DOWNLOAD, KEEPER),
            blob("popular", Duration.ofDays(6), 1, Loss.DOWNLOAD, POPULAR),
            blob("last copy", Duration.ofDays(5), 1, Loss.DOWNLOAD, Copies.NONE),
            blob("spare", Duration.ofDays(4), 1, Loss.DOWNLOAD, SPARE),
            blob("added, spare", Duration.ofDays(3), 1, Loss.CONTENT, SPARE),
            blob("superseded", Duration.ofDays(2), 1, Loss.NOTHING, Copies.NONE),
            blob("recent", Duration.ofDays(1), 8, Loss.NOTHING, SPARE)
        };

        assertThat(order(Long.MAX_VALUE, blobs))
                .containsExactly(
                        "spare",
                        "added, spare",
                        "superseded",
                        "keeper",
                        "popular",
                        "last copy",
                        "added",
                        "added, keeper",
                        "recent");
        assertThat(order(2, blobs)).containsExactly("spare", "added, spare");
        assertThat(order(0, blobs)).isEmpty();
    }

    @Test
    void aBurstOfDownloadsDoesNotMakeItsFirstBlobsCold() {
        assertThat(order(
                        1,
                        blob("old", Duration.ofDays(7), 1, Loss.CONTENT, Copies.NONE),
                        blob("first shard", Duration.ofHours(1), 5, Loss.DOWNLOAD, SPARE),
                        blob("last shard", Duration.ZERO, 20, Loss.DOWNLOAD, SPARE)))
                .containsExactly("old");
    }

    @Test
    void theNewestBlobIsNeverColdHoweverLargeItIs() {
        assertThat(order(
                        1,
                        blob("old", Duration.ofDays(7), 1, Loss.DOWNLOAD, Copies.NONE),
                        blob("large", Duration.ofDays(6), 100, Loss.DOWNLOAD, SPARE)))
                .containsExactly("old");
    }
}
