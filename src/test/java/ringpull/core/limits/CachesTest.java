package ringpull.core.limits;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class CachesTest {
    @Test
    void holdsExactlyItsLimitAndThenEvictsTheLeastRecentlyUsed() {
        Map<Integer, String> map = Caches.map(1000);
        IntStream.range(0, 1000).forEach(key -> map.put(key, "value"));
        assertThat(map).hasSize(1000);
        assertThat(map.get(0)).isNotNull();

        map.put(1000, "value");

        assertThat(map).hasSize(1000).containsKeys(0, 2, 1000).doesNotContainKey(1);
    }

    @Test
    void addingRenewsTheLifetimeAndReadingDoesNot() {
        Instant start = Instant.parse("2026-01-01T00:00:00Z");
        AtomicReference<Instant> now = new AtomicReference<>(start);
        Set<String> set = Caches.set(10, Duration.ofSeconds(1), (InstantSource) now::get);
        set.add("read");
        set.add("renewed");

        now.set(start.plusSeconds(1).minusNanos(1));
        assertThat(set.contains("read")).isTrue();
        set.add("renewed");
        now.set(start.plusSeconds(1));

        assertThat(List.copyOf(set)).containsExactly("renewed");
        assertThat(set.contains("read")).isFalse();
    }

    @Test
    void oneValueMayUseTheWholeByteLimit() {
        Map<String, byte[]> map = Caches.mapOfBytes(1000, bytes -> bytes.length);
        map.put("small", new byte[1]);
        map.put("large", new byte[1000]);

        assertThat(map).containsOnlyKeys("large");
    }

    @Test
    void aComputedValueExpiresHoweverOftenItIsRead() {
        AtomicLong now = new AtomicLong();
        Map<String, Long> map = Caches.map(1, Duration.ofNanos(3), now::get);
        List<Long> values = new ArrayList<>();

        for (; now.get() < 5; now.incrementAndGet()) {
            values.add(map.computeIfAbsent("key", _ -> now.get()));
        }

        assertThat(values).containsExactly(0L, 0L, 0L, 3L, 3L);
    }
}
