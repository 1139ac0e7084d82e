package ringpull.core.metrics;

import java.util.HashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/** The bytes that each transport has received from other nodes in the last hour. Thread-safe. */
final class RecentTransfers {
    private static final int MINUTES = 60;

    private final LongSupplier nanoTime;
    private final NavigableMap<Long, Map<String, Long>> byMinute = new TreeMap<>();

    RecentTransfers(LongSupplier nanoTime) {
        this.nanoTime = nanoTime;
    }

    synchronized void add(String transport, long bytes) {
        if (bytes > 0) {
            byMinute.computeIfAbsent(advance(), _ -> new HashMap<>()).merge(transport, bytes, Long::sum);
        }
    }

    /** Omits transports that have received nothing. */
    synchronized Map<String, Long> bytes() {
        advance();
        Map<String, Long> sums = new TreeMap<>();
        byMinute.values().forEach(minute -> minute.forEach((name, bytes) -> sums.merge(name, bytes, Long::sum)));
        return sums;
    }

    /** Drops old minutes, and returns the current one. */
    private long advance() {
        long minute = TimeUnit.NANOSECONDS.toMinutes(nanoTime.getAsLong());
        byMinute.headMap(minute - MINUTES, true).clear();
        return minute;
    }
}
