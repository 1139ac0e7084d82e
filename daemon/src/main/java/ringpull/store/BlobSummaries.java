package ringpull.store;

import com.google.common.math.LongMath;
import java.time.Instant;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;

/**
 * What admission and eviction need to know about each complete or pinned blob, with running totals. Everything else about a blob is in
 * {@link BlobDetails}. Thread-safe; no call holds the monitor for long.
 */
public final class BlobSummaries {
    /** The flags of a blob. Only a pinned blob may lack {@link #STORED}. */
    static final int STORED = 1;

    static final int PINNED = 1 << 1;
    static final int LINKED = 1 << 2;
    static final int HAS_ORIGIN = 1 << 3;
    static final int SUPERSEDED = 1 << 4;

    /** {@link Recovery} has yet to find the file of this record. */
    static final int UNCHECKED = 1 << 5;

    private static final int COMBINATIONS = 1 << 6;

    private static final int FLAGS = 0;
    private static final int SIZE = 1;
    private static final int LAST_USE = 2;
    private static final int RESERVED = 3;

    private final BlobRows rows = new BlobRows(RESERVED + 1);

    /** The totals for each combination of flags. */
    private final long[] counts = new long[COMBINATIONS];

    private final long[] bytes = new long[COMBINATIONS];

    /** A complete blob at one moment. */
    record Row(Digest digest, long sizeBytes, Instant lastUse, int flags) {
        boolean has(int flag) {
            return (flags & flag) != 0;
        }

        /** Whether it has an origin, or a newer blob has replaced it. */
        boolean isReplaceable() {
            return has(HAS_ORIGIN | SUPERSEDED);
        }

        BlobSummary summary() {
            return new BlobSummary(digest, sizeBytes, lastUse);
        }
    }

    /** Adds records of the index. */
    public synchronized void load(List<StoredBlob> blobs) {
        blobs.forEach(blob -> put(blob, UNCHECKED));
    }

    /** Adds or replaces a blob. Its pin stays. */
    synchronized void put(StoredBlob blob, int flags) {
        int all = STORED | flags | (BlobOrigins.hasOrigin(blob) ? HAS_ORIGIN : 0);
        put(new Row(blob.digest(), blob.sizeBytes(), blob.lastUse(), all));
    }

    private void put(Row blob) {
        int row = rows.put(blob.digest);
        count(row, -1);
        rows.set(row, SIZE, blob.sizeBytes);
        rows.set(row, LAST_USE, nanos(blob.lastUse));
        rows.set(row, FLAGS, (flags(row) & PINNED) | (blob.flags & ~PINNED));
        count(row, 1);
    }

    /** @param name from the blob's file. Unlike the index, it has the content digest of a private blob */
    synchronized void checked(Digest name, boolean isLinked) {
        int row = rows.put(name);
        setFlags(row, (flags(row) & ~UNCHECKED) | (isLinked ? LINKED : 0));
    }

    /** True if the blob was stored. */
    synchronized boolean remove(Digest digest) {
        return set(digest, ~PINNED, false);
    }

    /** Sets or clears flags of a stored blob, and returns whether that changed them. */
    synchronized boolean set(Digest digest, int mask, boolean isOn) {
        int row = stored(digest);
        return row != BlobRows.NONE && setFlags(row, isOn ? flags(row) | mask : flags(row) & ~mask);
    }

    /** @param reservedBytes the space that the pin reserves while the blob is not stored */
    synchronized void pin(Digest digest, long reservedBytes) {
        int row = rows.put(digest);
        count(row, -1);
        rows.set(row, RESERVED, reservedBytes);
        rows.set(row, FLAGS, flags(row) | PINNED);
        count(row, 1);
    }

    synchronized void unpin(Digest digest) {
        int row = rows.put(digest);
        setFlags(row, flags(row) & ~PINNED);
    }

    private boolean setFlags(int row, int flags) {
        boolean isChanged = flags != flags(row);
        count(row, -1);
        rows.set(row, FLAGS, flags);
        count(row, 1);
        if (flags == 0) {
            rows.remove(row);
        }
        return isChanged;
    }

    private void count(int row, int sign) {
        int flags = flags(row);
        if (flags != 0) {
            counts[flags] += sign;
            bytes[flags] += sign * rows.get(row, flags == PINNED ? RESERVED : SIZE);
        }
    }

    /** False if the blob is not stored. */
    synchronized boolean use(Digest digest, Instant now) {
        int row = stored(digest);
        if (row != BlobRows.NONE) {
            rows.set(row, LAST_USE, nanos(now));
        }
        return row != BlobRows.NONE;
    }

    synchronized boolean has(Digest digest) {
        return stored(digest) != BlobRows.NONE;
    }

    synchronized Optional<Row> find(Digest digest) {
        int row = stored(digest);
        return row == BlobRows.NONE ? Optional.empty() : read(row, _ -> true);
    }

    /** The total of the stored blobs with matching flags. */
    synchronized Amount total(IntPredicate selects) {
        Amount total = Amount.NONE;
        for (int flags = 0; flags < COMBINATIONS; flags++) {
            if (counts[flags] != 0 && matches(flags, selects)) {
                total = total.plus(new Amount(counts[flags], bytes[flags]));
            }
        }
        return total;
    }

    /** What pins reserve for blobs that are not stored. */
    synchronized Amount reserved() {
        return new Amount(counts[PINNED], bytes[PINNED]);
    }

    /** The stored blobs with matching flags, in no order. Concurrent changes may be missed. */
    Stream<Row> stream(IntPredicate selects) {
        return IntStream.range(0, total(selects).blobs() == 0 ? 0 : end())
                .mapToObj(row -> read(row, selects))
                .filter(Optional::isPresent)
                .map(Optional::orElseThrow);
    }

    /** All stored blobs, for a slow pass. */
    Iterator<Row> iterator() {
        return stream(_ -> true).iterator();
    }

    /** Like {@link #stream}, the least recently used first. Skips blobs that are used meanwhile. Sorts numbers, to save memory. */
    Stream<Row> oldestFirst(IntPredicate selects) {
        return latest(selects, Integer.MAX_VALUE);
    }

    /** The last blobs of {@link #oldestFirst}. */
    Stream<Row> latest(IntPredicate selects, int max) {
        int[] selected = IntStream.range(0, end())
                .filter(row -> isSelected(row, selects))
                .toArray();
        long[] times = Arrays.stream(selected).mapToLong(this::lastUse).toArray();
        long[] sorted = times.clone();
        Arrays.sort(sorted);
        int skipped = Math.max(0, times.length - max);
        int[] order = new int[times.length];
        int[] ties = new int[times.length];
        for (int i = 0; i < times.length; i++) {
            if (max > 0 && times[i] >= sorted[skipped]) {
                int rank = firstIndex(sorted, times[i]);
                order[rank + ties[rank]++] = i;
            }
        }
        return Arrays.stream(order, skipped, order.length)
                .mapToObj(i -> read(selected[i], selects).filter(blob -> nanos(blob.lastUse) == times[i]))
                .filter(Optional::isPresent)
                .map(Optional::orElseThrow);
    }

    private static int firstIndex(long[] sorted, long value) {
        int low = 0;
        int high = sorted.length;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (sorted[middle] < value) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    private synchronized boolean isSelected(int row, IntPredicate selects) {
        return matches(flags(row), selects);
    }

    private synchronized long lastUse(int row) {
        return rows.get(row, LAST_USE);
    }

    private synchronized Optional<Row> read(int row, IntPredicate selects) {
        return matches(flags(row), selects)
                ? Optional.of(new Row(
                        rows.digest(row),
                        rows.get(row, SIZE),
                        Instant.ofEpochSecond(0, rows.get(row, LAST_USE)),
                        flags(row)))
                : Optional.empty();
    }

    private static boolean matches(int flags, IntPredicate selects) {
        return (flags & STORED) != 0 && selects.test(flags);
    }

    private synchronized int end() {
        return rows.end();
    }

    private int stored(Digest digest) {
        int row = rows.find(digest);
        return row != BlobRows.NONE && (flags(row) & STORED) != 0 ? row : BlobRows.NONE;
    }

    private int flags(int row) {
        return (int) rows.get(row, FLAGS);
    }

    private static long nanos(Instant time) {
        return LongMath.saturatedAdd(TimeUnit.SECONDS.toNanos(time.getEpochSecond()), time.getNano());
    }
}
