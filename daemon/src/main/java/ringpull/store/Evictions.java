package ringpull.store;

import java.io.IOException;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;
import ringpull.core.limits.FoldedLog;

/** Evicts blobs in the {@link EvictionOrder}, and counts them. Thread-safe. */
public final class Evictions {
    private static final FoldedLog log = FoldedLog.of(Evictions.class);

    /** If readers save the victims this often in a row, the store exceeds its limit until the next periodic check. */
    private static final int REPLACEMENT_ROUNDS_MAX = 8;

    private static final int SUPERSEDED_MAX = 65_536;

    private final InstantSource clock;
    private volatile @Nullable Set<Digest> superseded;
    private final Map<Group, LongAdder> evictedBytes = new EnumMap<>(Group.class);
    private volatile Predicate<Digest> isHeldElsewhere = _ -> false;
    private volatile Supplier<Function<Digest, EvictionOrder.Copies>> copies = () -> _ -> EvictionOrder.Copies.NONE;

    /** What an evicted blob was. */
    public enum Group {
        REPLICATED,
        LAST_COPY,
        PINNED
    }

    Evictions(InstantSource clock) {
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
    public synchronized void supersede(Collection<Digest> blobs) {
        Set<Digest> all = Objects.requireNonNullElseGet(superseded, () -> Caches.set(SUPERSEDED_MAX));
        all.addAll(blobs);
        superseded = all;
    }

    /** Reverts {@link #supersede} for the blobs of a current version. */
    public void reinstate(Collection<Digest> blobs) {
        Set<Digest> all = superseded;
        if (all != null) {
            blobs.forEach(all::remove);
        }
    }

    private EvictionOrder.Loss loss(Quota.Candidate candidate) {
        Set<Digest> all = superseded;
        if (all != null && all.contains(candidate.digest())) {
            return EvictionOrder.Loss.NOTHING;
        }
        return candidate.hasOrigin() ? EvictionOrder.Loss.DOWNLOAD : EvictionOrder.Loss.CONTENT;
    }

    boolean isHeldElsewhere(Digest digest) {
        return isHeldElsewhere.test(digest);
    }

    /** The bytes that were evicted since the start. */
    public long bytes(Group group) {
        return Objects.requireNonNull(evictedBytes.get(group)).sum();
    }

    /**
     * Chooses candidates that free this many bytes, or all. Assumes that each frees its size, because many file systems report freed
     * space with a delay.
     */
    List<Quota.Candidate> choose(long bytes, Stream<Quota.Candidate> candidates) {
        if (bytes <= 0) {
            return List.of();
        }
        Function<Digest, EvictionOrder.Copies> ring = copies.get();
        return EvictionOrder.choose(
                bytes, candidates.toList(), clock.instant(), this::loss, candidate -> ring.apply(candidate.digest()));
    }

    /**
     * Evicts the victims that were chosen for a new file of this size, and others in place of those that are kept.
     *
     * @param candidates lists what can be evicted at the time of the call
     */
    void evictFor(long bytes, List<Quota.Candidate> victims, Supplier<Stream<Quota.Candidate>> candidates) {
        long wantedBytes = Math.min(
                bytes, victims.stream().mapToLong(Quota.Candidate::freedBytes).sum());
        long missingBytes = wantedBytes - evict(victims);
        for (int round = 0; missingBytes > 0 && round < REPLACEMENT_ROUNDS_MAX; round++) {
            missingBytes -= evict(choose(missingBytes, candidates.get()));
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
