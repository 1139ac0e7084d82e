package ringpull.store;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.function.Function;

/**
 * Chooses the blobs that a full store evicts, so that the ring's stores form one cache. A pure function.
 *
 * <p>The less recently used half of a store is <em>cold</em>. Blobs are evicted in this order, and the least recently used first within
 * each group:
 *
 * <ol>
 *   <li>Cold blobs that are spare: a newer version has replaced them, or another holder is their keeper and few members have them.
 *   <li>Other cold blobs. A blob that many members have is popular, so this node will probably need it again.
 *   <li>Cold blobs without an origin, of which this node is the keeper.
 *   <li>Recently used blobs.
 * </ol>
 */
public final class EvictionOrder {
    /** A burst of downloads can fill half of a store, so a cold blob must also have been unused for this long. */
    private static final Duration COLD_AFTER = Duration.ofHours(6);

    /** In a store that turns over faster, that time is this fraction of the longest time for which a blob was unused. */
    private static final int COLD_AFTER_DIVISOR = 16;

    /** A blob is popular if more than one in this many of the other members has it. */
    private static final int MEMBERS_PER_HOLDER = 5;

    private EvictionOrder() {}

    /** A blob that may be evicted. */
    public interface Entry {
        Instant lastUse();

        long freedBytes();
    }

    /** What the ring loses with the last copy of a blob. */
    public enum Loss {
        /** A newer version has replaced the blob. */
        NOTHING,
        /** The blob has an origin. */
        DOWNLOAD,
        CONTENT
    }

    /**
     * A blob's copies on other members.
     *
     * @param members the number of other members whose copies count
     * @param holders how many of those have the blob
     * @param isKeeper whether this node comes before all of those holders in the blob's rendezvous order
     */
    public record Copies(int members, int holders, boolean isKeeper) {
        public static final Copies NONE = new Copies(0, 0, true);
    }

    /** The groups of cold blobs, in the order of their eviction. */
    enum Group {
        SPARE,
        ORDINARY,
        IRREPLACEABLE
    }

    /**
     * Chooses at least as many entries and bytes as needed, or all entries.
     *
     * @param totalBytes the size of all entries
     * @param loss is called only for cold entries, as is {@code copies}
     */
    public static <T extends Entry> List<T> choose(
            Amount needed,
            Iterator<T> oldestFirst,
            long totalBytes,
            Instant now,
            Function<T, Loss> loss,
            Function<T, Copies> copies) {
        Selection<T> chosen = new Selection<>(needed);
        Selection<T> ordinary = new Selection<>(needed);
        Selection<T> irreplaceable = new Selection<>(needed);
        Instant coldUntil = null;
        long olderBytes = 0;
        List<T> firstRecent = List.of();
        while (chosen.needsMore() && oldestFirst.hasNext()) {
            T entry = oldestFirst.next();
            coldUntil = coldUntil == null ? coldUntil(entry.lastUse(), now) : coldUntil;
            // An entry belongs to the half that contains its middle.
            if (2 * olderBytes + entry.freedBytes() > totalBytes
                    || entry.lastUse().isAfter(coldUntil)) {
                firstRecent = List.of(entry);
                break;
            }
            olderBytes += entry.freedBytes();
            switch (group(loss.apply(entry), copies.apply(entry))) {
                case SPARE -> chosen.offer(entry);
                case ORDINARY -> ordinary.offer(entry);
                case IRREPLACEABLE -> irreplaceable.offer(entry);
            }
        }
        ordinary.entries.forEach(chosen::offer);
        irreplaceable.entries.forEach(chosen::offer);
        firstRecent.forEach(chosen::offer);
        while (chosen.needsMore() && oldestFirst.hasNext()) {
            chosen.offer(oldestFirst.next());
        }
        return chosen.entries;
    }

    /** Accepts entries until it has an amount. */
    static final class Selection<T extends Entry> {
        final List<T> entries = new ArrayList<>();
        private Amount missing;

        Selection(Amount needed) {
            missing = needed;
        }

        boolean needsMore() {
            return missing.isPositive();
        }

        void offer(T entry) {
            if (needsMore()) {
                entries.add(entry);
                missing = missing.minusBlob(entry.freedBytes());
            }
        }
    }

    static Group group(Loss loss, Copies others) {
        if (loss == Loss.NOTHING || isSpare(others)) {
            return Group.SPARE;
        }
        return loss == Loss.CONTENT && others.isKeeper ? Group.IRREPLACEABLE : Group.ORDINARY;
    }

    private static Instant coldUntil(Instant oldestUse, Instant now) {
        long unusedMillis = now.toEpochMilli() - oldestUse.toEpochMilli();
        return now.minusMillis(Math.min(COLD_AFTER.toMillis(), unusedMillis / COLD_AFTER_DIVISOR));
    }

    private static boolean isSpare(Copies others) {
        return !others.isKeeper && others.holders <= others.members / MEMBERS_PER_HOLDER;
    }
}
