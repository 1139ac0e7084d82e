package ringpull.store;

import java.io.IOException;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.function.Predicate;
import java.util.function.Supplier;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;
import ringpull.core.limits.FoldedLog;

/** Evicts blobs in the {@link EvictionOrder}, and counts them. Thread-safe. */
public final class Evictions {
    private static final FoldedLog log = FoldedLog.of(Evictions.class);

    /** If readers save the victims this often in a row, the store exceeds its limit until the next periodic check. */
    private static final int REPLACEMENT_ROUNDS_MAX = 8;

    private static final int SUPERSEDED_AHEAD_MAX = 65_536;

    private final InstantSource clock;
    private final BlobSummaries blobs;
    private final BlobPins pins;

    /** Superseded blobs that were not stored then, such as a delta that is about to be downloaded. */
    private final Set<Digest> supersededAhead = Caches.set(SUPERSEDED_AHEAD_MAX);

    /** All unpinned blobs. */
    final EvictionQueue unpinned;

    /** Those that an ordinary user's download may evict. */
    final EvictionQueue withOrigin;

    /** Those that the limit on the number of blobs may evict. */
    final EvictionQueue replaceable;

    private final Map<Group, LongAdder> evictedBytes = new EnumMap<>(Group.class);
    private volatile Predicate<Digest> isHeldElsewhere = _ -> false;
    private volatile Supplier<Function<Digest, EvictionOrder.Copies>> copies = () -> _ -> EvictionOrder.Copies.NONE;

    /** What an evicted blob was. */
    public enum Group {
        REPLICATED,
        LAST_COPY,
        PINNED
    }

    Evictions(BlobSummaries blobs, BlobPins pins, InstantSource clock) {
        this.blobs = blobs;
        this.pins = pins;
        unpinned = new EvictionQueue(BlobSummaries.STORED, blobs, pins, this, clock);
        withOrigin = new EvictionQueue(BlobSummaries.HAS_ORIGIN, blobs, pins, this, clock);
        replaceable = new EvictionQueue(BlobSummaries.HAS_ORIGIN | BlobSummaries.SUPERSEDED, blobs, pins, this, clock);
        this.clock = clock;
        for (Group group : Group.values()) {
            evictedBytes.put(group, new LongAdder());
        }
    }

    /**
     * Until this is called, every blob is a last copy. The arguments run under the store's locks, and must not block.
     *
     * @param copies supplies a function for each choice of victims
     */
    public void askRing(Predicate<Digest> isHeldElsewhere, Supplier<Function<Digest, EvictionOrder.Copies>> copies) {
        this.isHeldElsewhere = isHeldElsewhere;
        this.copies = copies;
    }

    /** These blobs have been replaced by newer ones, so they are evicted first once they are cold. Kept only in memory. */
    public void supersede(Collection<Digest> digests) {
        setSuperseded(digests, true);
    }

    /** Reverts {@link #supersede} for the blobs of a current version. */
    public void reinstate(Collection<Digest> digests) {
        setSuperseded(digests, false);
    }

    /** Whether a stored blob has an origin, or a newer one has replaced it. */
    public boolean isReplaceable(Digest digest) {
        return blobs.find(digest).filter(BlobSummaries.Row::isReplaceable).isPresent();
    }

    private void setSuperseded(Collection<Digest> digests, boolean isOn) {
        for (Digest digest : digests) {
            if (!isOn) {
                supersededAhead.remove(digest);
            } else if (!blobs.has(digest)) {
                supersededAhead.add(digest);
            }
            if (blobs.set(digest, BlobSummaries.SUPERSEDED, isOn)) {
                pins.reorderings.incrementAndGet();
            }
        }
    }

    final class Arrivals implements BlobStore.Listener {
        @Override
        public void added(StoredBlob blob) {
            if (supersededAhead.remove(blob.digest())) {
                blobs.set(blob.digest(), BlobSummaries.SUPERSEDED, true);
            }
        }

        @Override
        public void removed(Digest digest) {}
    }

    /** Looks up the other members' copies, for one choice of victims. */
    Function<Quota.Candidate, EvictionOrder.Copies> copies() {
        return copies.get().compose(Quota.Candidate::digest);
    }

    List<Quota.Candidate> choose(
            Amount needed,
            Iterator<Quota.Candidate> oldestFirst,
            long totalBytes,
            Function<Quota.Candidate, EvictionOrder.Copies> lookup) {
        return EvictionOrder.choose(needed, oldestFirst, totalBytes, clock.instant(), Quota.Candidate::loss, lookup);
    }

    /**
     * Chooses blobs with an origin, and then copies that another member keeps. Other blobs are chosen only to reach {@code neededBytes},
     * and last copies at the very end.
     */
    List<Quota.Candidate> chooseSparingly(long wantedBytes, long neededBytes, List<Quota.Candidate> partials) {
        List<Quota.Candidate> victims = new ArrayList<>(replaceable.choose(new Amount(0, wantedBytes), partials));
        long freedBytes = Quota.Candidate.total(victims).bytes();
        if (freedBytes >= wantedBytes) {
            return victims;
        }
        record Held(Quota.Candidate blob, EvictionOrder.Copies others) {}
        Function<Digest, EvictionOrder.Copies> ring = copies.get();
        List<Held> rest = blobs.oldestFirst(flags -> flags == BlobSummaries.STORED)
                .map(blob ->
                        new Held(pins.candidate(blob, digest -> !pins.isPinned(digest)), ring.apply(blob.digest())))
                .sorted(Comparator.comparing((Held held) -> held.others.isKeeper())
                        .thenComparing(held -> held.others.holders() == 0))
                .toList();
        for (Held held : rest) {
            if (freedBytes < (held.others.isKeeper() ? neededBytes : wantedBytes)) {
                victims.add(held.blob);
                freedBytes += held.blob.freedBytes();
            }
        }
        return victims;
    }

    boolean isHeldElsewhere(Digest digest) {
        return isHeldElsewhere.test(digest);
    }

    /** The bytes that were evicted since the start. */
    public long bytes(Group group) {
        return Objects.requireNonNull(evictedBytes.get(group)).sum();
    }

    /**
     * Evicts the victims that were chosen for a new file of this size, and others in place of those that are kept.
     *
     * @param others chooses victims for so many bytes
     */
    void evictFor(long bytes, List<Quota.Candidate> victims, LongFunction<List<Quota.Candidate>> others) {
        long wantedBytes = Math.min(
                bytes, victims.stream().mapToLong(Quota.Candidate::freedBytes).sum());
        long missingBytes = wantedBytes - evict(victims);
        for (int round = 0; missingBytes > 0 && round < REPLACEMENT_ROUNDS_MAX; round++) {
            missingBytes -= evict(others.apply(missingBytes));
        }
    }

    /** Returns the bytes that were freed. A failed eviction does not stop the others. */
    long evict(List<Quota.Candidate> victims) {
        List<Quota.Candidate> evicted = new ArrayList<>();
        for (Quota.Candidate victim : victims) {
            try {
                if (victim.eviction().run()) {
                    evicted.add(victim);
                    Objects.requireNonNull(evictedBytes.get(group(victim))).add(victim.freedBytes());
                }
            } catch (IOException e) {
                log.warn("a blob cannot be removed: {}", e.toString());
            }
        }
        long bytes = evicted.stream().mapToLong(Quota.Candidate::freedBytes).sum();
        if (evicted.stream().anyMatch(Quota.Candidate::isPinned)) {
            log.warn(
                    "evicted {} pinned blobs ({} bytes), because the disk has less free space than [store] min_free",
                    evicted.size(),
                    bytes);
        } else if (!evicted.isEmpty()) {
            log.info(
                    "evicted {} blobs ({} bytes) to free space; the most recent was last used at {}",
                    evicted.size(),
                    bytes,
                    evicted.stream()
                            .map(Quota.Candidate::lastUse)
                            .max(Comparator.naturalOrder())
                            .orElseThrow());
        }
        return bytes;
    }

    private Group group(Quota.Candidate victim) {
        if (victim.isPinned()) {
            return Group.PINNED;
        }
        return isHeldElsewhere.test(victim.digest()) ? Group.REPLICATED : Group.LAST_COPY;
    }
}
