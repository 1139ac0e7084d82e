package ringpull.core.trace;

import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import ringpull.core.metrics.Meters;

/** The bytes that one download has received from each source. Thread-safe. */
public final class SourceCounts {
    /** Further members are counted together. */
    private static final int SOURCES_MAX = 32;

    private static final long SAMPLE_NANOS_MIN = TimeUnit.SECONDS.toNanos(1);

    private final LongSupplier nanoTime;
    private final Map<Key, Counter> counters = new ConcurrentHashMap<>();

    /**
     * @param name a member's name or an origin's endpoint
     * @param bytesPerSecond since an earlier call of {@link #all}, or since the first byte
     */
    public record Count(Meters.Source kind, String name, long bytes, long bytesPerSecond) {}

    private record Key(Meters.Source kind, String name) {}

    /** Rates are computed when they are read, so that counting costs no more than an addition. */
    private static final class Counter {
        private final LongAdder bytes = new LongAdder();
        private long sampleNanos;
        private long sampleBytes;
        private long rate;

        Counter(long nanos) {
            sampleNanos = nanos;
        }

        synchronized Count read(Key key, long nanos) {
            long total = bytes.sum();
            long elapsed = nanos - sampleNanos;
            if (elapsed >= SAMPLE_NANOS_MIN || sampleBytes == 0) {
                rate = (long) ((total - sampleBytes) * 1e9 / Math.max(elapsed, SAMPLE_NANOS_MIN));
            }
            if (elapsed >= SAMPLE_NANOS_MIN) {
                sampleNanos = nanos;
                sampleBytes = total;
            }
            return new Count(key.kind, key.name, total, rate);
        }
    }

    public SourceCounts(LongSupplier nanoTime) {
        this.nanoTime = nanoTime;
    }

    public void add(Meters.Source kind, String name, long bytes) {
        Key key = new Key(kind, name);
        Counter counter = counters.get(key);
        if (counter == null) {
            counter = counters.computeIfAbsent(
                    counters.size() < SOURCES_MAX ? key : new Key(kind, "others"),
                    _ -> new Counter(nanoTime.getAsLong()));
        }
        counter.bytes.add(bytes);
    }

    /** The sources, those with the most bytes first. */
    public List<Count> all() {
        long now = nanoTime.getAsLong();
        return counters.entrySet().stream()
                .map(entry -> entry.getValue().read(entry.getKey(), now))
                .sorted(Comparator.comparingLong(Count::bytes).reversed())
                .toList();
    }
}
