package ringpull.core.limits;

import com.google.common.base.Ticker;
import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import com.google.common.collect.ForwardingConcurrentMap;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Collections;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentMap;
import java.util.function.LongSupplier;
import java.util.function.ToIntFunction;

/**
 * Thread-safe maps and sets of limited size, which evict the least recently used entry. They iterate in no particular order.
 *
 * <p>The function of {@code compute}, {@code computeIfAbsent} or {@code merge} runs without a lock, so its result may be discarded.
 * Copy a view before you stream it, because its size includes expired entries.
 */
public final class Caches {
    private Caches() {}

    public static <K, V> Map<K, V> map(int entriesMax) {
        return view(builder().maximumSize(entriesMax).build());
    }

    /** A map whose entries expire when {@code lifetime} has passed since they were last put. */
    public static <K, V> Map<K, V> map(int entriesMax, Duration lifetime, LongSupplier nanoTime) {
        Ticker ticker = new Ticker() {
            @Override
            public long read() {
                return nanoTime.getAsLong();
            }
        };
        return view(builder()
                .maximumSize(entriesMax)
                .expireAfterWrite(lifetime)
                .ticker(ticker)
                .build());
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
        return view(builder()
                .maximumWeight(bytesMax)
                .weigher((K _, V value) -> bytes.applyAsInt(value))
                .build());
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

    /**
     * Has the interface's default methods in place of Guava's. Its {@code computeIfAbsent} renews the lifetime of an entry that it only
     * reads, and a function that throws leaves an entry behind that is never evicted.
     */
    private static <K, V> Map<K, V> view(Cache<K, V> cache) {
        return new ForwardingConcurrentMap<>() {
            @Override
            protected ConcurrentMap<K, V> delegate() {
                return cache.asMap();
            }
        };
    }

    /** With several segments, Guava would divide the limit among them and evict before it is reached. */
    private static CacheBuilder<Object, Object> builder() {
        return CacheBuilder.newBuilder().concurrencyLevel(1);
    }
}
