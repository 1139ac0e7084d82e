package ringpull.catalog.grant;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;

/** A cache with a size limit and a fixed lifetime for entries. Thread-safe. */
final class Recent<K, V> {
    private final Duration life;
    private final InstantSource clock;
    private final Map<K, Kept<V>> entries;

    private record Kept<V>(V value, Instant until) {}

    Recent(int most, Duration life, InstantSource clock) {
        this.life = life;
        this.clock = clock;
        this.entries = new LinkedHashMap<>() {
            @Override
            protected boolean removeEldestEntry(Map.Entry<K, Kept<V>> eldest) {
                return size() > most;
            }
        };
    }

    synchronized void put(K key, V value) {
        entries.remove(key); // so that it is the latest
        entries.put(key, new Kept<>(value, clock.instant().plus(life)));
    }

    synchronized Optional<V> find(K key) {
        Kept<V> entry = entries.get(key);
        return entry == null || !clock.instant().isBefore(entry.until) ? Optional.empty() : Optional.of(entry.value);
    }

    synchronized void forget(K key) {
        entries.remove(key);
    }
}
