package ringpull.core.limits;

import com.google.common.base.Ticker;
import com.google.common.cache.CacheBuilder;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Collections;
import java.util.Map;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.ToIntFunction;

/**
 * Thread-safe maps and sets of limited size, which evict the least recently used entry. They iterate in no particular order.
 *
 * <p>Do not use {@code compute}, {@code computeIfAbsent} or {@code merge} on them. These renew an entry's lifetime even if they
 * do not change it, and leave an entry behind that is never evicted if the function throws. Copy a view before you stream it, because its size includes expired entries.
 */
public final class Caches {
    private Caches() {}

    public static <K, V> Map<K, V> map(int entriesMax) {
        return builder().maximumSize(entriesMax).<K, V>build().asMap();
    }

    /** A map whose entries expire when {@code lifetime} has passed since they were last put. */
    public static <K, V> Map<K, V> map(int entriesMax, Duration lifetime, LongSupplier nanoTime) {
        Ticker ticker = new Ticker() {
            @Override
            public long read() {
                return nanoTime.getAsLong();
            }
        };
        return builder()
                .maximumSize(entriesMax)
                .expireAfterWrite(lifetime)
                .ticker(ticker)
                .<K, V>build()
                .asMap();
    }

    public static <K, V> Map<K, V> map(int entriesMax, Duration lifetime, InstantSource clock) {
        Instant start = clock.instant();
        return map(
                entriesMax,
                lifetime,
                () -> Duration.between(start, clock.instant()).toNanos());
    }

    /** A map that limits the total size of its values. A value that alone exceeds the limit is not kept. */
    public static <K, V> Map<K, V> mapOfBytes(int bytesMax, ToIntFunction<V> bytes) {
        return builder()
                .maximumWeight(bytesMax)
                .weigher((K _, V value) -> bytes.applyAsInt(value))
                .<K, V>build()
                .asMap();
    }

    /** A set in which only {@code add} counts as a use. */
    public static <K> Set<K> set(int entriesMax) {
        return Collections.newSetFromMap(map(entriesMax));
    }

    /** A set whose elements expire when {@code lifetime} has passed since they were last added. */
    public static <K> Set<K> set(int entriesMax, Duration lifetime, LongSupplier nanoTime) {
        return Collections.newSetFromMap(map(entriesMax, lifetime, nanoTime));
    }

    public static <K> Set<K> set(int entriesMax, Duration lifetime, InstantSource clock) {
        return Collections.newSetFromMap(map(entriesMax, lifetime, clock));
    }

    /** With several segments, Guava would divide the limit among them and evict before it is reached. */
    private static CacheBuilder<Object, Object> builder() {
        return CacheBuilder.newBuilder().concurrencyLevel(1);
    }
}
