package ringpull.store;

import com.google.common.collect.Iterables;
import com.google.common.collect.Iterators;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.function.Function;
import java.util.function.IntPredicate;
import ringpull.core.blob.Digest;

/**
 * The next victims among one kind of unpinned blobs. Computing the {@link EvictionOrder} reads all of them, so a large store computes it
 * for many evictions at once, and checks each victim again when its turn comes. Thread-safe.
 */
final class EvictionQueue {
    /** A store with fewer blobs recomputes the order for each eviction. */
    private static final int LARGE_BLOBS = 512;

    /** The queue is filled with one in this many blobs. */
    private static final int BLOBS_PER_VICTIM = 32;

    /** The queue expires, so that it follows the ring's changes. It lasts in proportion to its cost: 5 minutes for a million blobs. */
    private static final Duration LIFETIME_PER_BLOB = Duration.ofNanos(300_000);

    private final IntPredicate selects;
    private final BlobSummaries blobs;
    private final BlobPins pins;
    private final Evictions evictions;
    private final InstantSource clock;
    private Queue<Victim> queue = new ArrayDeque<>();
    private Instant expiresAt = Instant.MIN;
    private long reorderings;

    private record Victim(Quota.Candidate candidate, EvictionOrder.Group group) {
        boolean isIrreplaceable() {
            return group == EvictionOrder.Group.IRREPLACEABLE;
        }
    }

    /** @param anyOf selects the blobs that have one of these {@link BlobSummaries} flags */
    EvictionQueue(int anyOf, BlobSummaries blobs, BlobPins pins, Evictions evictions, InstantSource clock) {
        this.selects = flags -> (flags & (BlobSummaries.PINNED | BlobSummaries.LINKED)) == 0 && (flags & anyOf) != 0;
        this.blobs = blobs;
        this.pins = pins;
        this.evictions = evictions;
        this.clock = clock;
    }

    /** What evicting all of these blobs and partial files would free. */
    Amount total(List<Quota.Candidate> partials) {
        return blobs.total(selects).plus(Quota.Candidate.total(partials));
    }

    /**
     * Chooses victims that free this amount, or all. Assumes that each frees its size, because many file systems report freed space with
     * a delay.
     *
     * @param partials the idle partial files, which are evicted like blobs
     */
    synchronized List<Quota.Candidate> choose(Amount needed, List<Quota.Candidate> partials) {
        if (!needed.isPositive()) {
            return List.of();
        }
        if (reorderings == pins.reorderings.get() && clock.instant().isBefore(expiresAt)) {
            EvictionOrder.Selection<Quota.Candidate> chosen = fromQueue(needed);
            if (!chosen.needsMore()) {
                return chosen.entries;
            }
        }
        EvictionOrder.Selection<Quota.Candidate> chosen = new EvictionOrder.Selection<>(needed);
        refill(needed, partials).forEach(chosen::offer);
        return chosen.entries;
    }

    /** A victim leaves the queue when it has been evicted, used or pinned, or the ring now needs it more. */
    private EvictionOrder.Selection<Quota.Candidate> fromQueue(Amount needed) {
        EvictionOrder.Selection<Quota.Candidate> chosen = new EvictionOrder.Selection<>(needed);
        Function<Quota.Candidate, EvictionOrder.Copies> copies = evictions.copies();
        for (Iterator<Victim> victims = queue.iterator(); chosen.needsMore() && victims.hasNext(); ) {
            Victim victim = victims.next();
            Quota.Candidate blob = victim.candidate;
            if (blob.isUnchanged().getAsBoolean()
                    && EvictionOrder.group(blob.loss(), copies.apply(blob)).compareTo(victim.group) <= 0) {
                chosen.offer(blob);
            } else {
                victims.remove();
            }
        }
        return chosen;
    }

    private List<Quota.Candidate> refill(Amount needed, List<Quota.Candidate> partials) {
        reorderings = pins.reorderings.get();
        queue = new ArrayDeque<>();
        Amount total = total(partials);
        if (total.blobs() == 0) {
            return List.of();
        }
        long storeBlobs = blobs.total(_ -> true).blobs();
        long queued = storeBlobs < LARGE_BLOBS ? 0 : storeBlobs / BLOBS_PER_VICTIM;
        Comparator<Quota.Candidate> byUse = Comparator.comparing(Quota.Candidate::lastUse);
        Iterator<Quota.Candidate> oldestFirst = Iterators.mergeSorted(
                List.of(
                        blobs.oldestFirst(selects)
                                .map(blob -> pins.candidate(blob, digest -> !pins.isPinned(digest)))
                                .iterator(),
                        partials.stream().sorted(byUse).iterator()),
                byUse);
        Function<Quota.Candidate, EvictionOrder.Copies> ring = evictions.copies();
        Map<Digest, EvictionOrder.Copies> reliedOn = new HashMap<>();
        List<Quota.Candidate> victims =
                evictions.choose(needed.plus(new Amount(queued, 0)), oldestFirst, total.bytes(), blob -> {
                    EvictionOrder.Copies copies = ring.apply(blob);
                    if (!copies.isKeeper()) {
                        reliedOn.put(blob.digest(), copies);
                    }
                    return copies;
                });
        for (Quota.Candidate blob : Iterables.limit(victims, (int) queued)) {
            Victim victim = new Victim(
                    blob,
                    EvictionOrder.group(blob.loss(), reliedOn.getOrDefault(blob.digest(), EvictionOrder.Copies.NONE)));
            if (!queue.isEmpty() && victim.isIrreplaceable() != queue.element().isIrreplaceable()) {
                break; // other blobs will have become cold by then
            }
            queue.add(victim);
        }
        expiresAt = clock.instant().plus(LIFETIME_PER_BLOB.multipliedBy(storeBlobs));
        return victims;
    }
}
