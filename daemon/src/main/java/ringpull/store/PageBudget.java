package ringpull.store;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.function.Supplier;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.host.os.MemoryUse;

/**
 * Decides which pinned blobs the daemon may put into the page cache for a program that is about to read them. The kernel charges those
 * pages to the daemon, so no job's limit caps them. Together they may take half of the spare memory. Thread-safe.
 */
public final class PageBudget {
    /** Pages that were not read yet still look spare. So a blob counts against the budget until it is stored, and at least this long. */
    private static final Duration COUNTED = Duration.ofMinutes(10);

    private final Predicate<Digest> isPinned;
    private final Predicate<Digest> isStored;
    private final InstantSource clock;
    private final Map<Digest, Admission> admitted = new ConcurrentHashMap<>();
    private volatile Supplier<MemoryUse.Left> memory = () -> MemoryUse.Left.NONE;

    private record Admission(long sizeBytes, Instant countedUntil) {
        static final Admission ENDED = new Admission(0, Instant.MIN);
    }

    PageBudget(Predicate<Digest> isPinned, Predicate<Digest> isStored, InstantSource clock) {
        this.isPinned = isPinned;
        this.isStored = isStored;
        this.clock = clock;
    }

    /** Until this is called, nothing is admitted. */
    public void limitBy(Supplier<MemoryUse.Left> left) {
        memory = left;
    }

    public boolean isMemoryShort() {
        return memory.get().isShort();
    }

    /**
     * Admits all of these blobs or none, because a model that does not fit would displace its own first shards.
     *
     * @param blobs their sizes by digest
     */
    public synchronized void admit(Map<Digest, Long> blobs) {
        Map<Digest, Long> counted = large(blobs);
        if (counted.isEmpty()) {
            return;
        }
        admitted.forEach((digest, admission) -> {
            if (allows(digest)) {
                counted.put(digest, admission.sizeBytes);
            }
        });
        if (counted.values().stream().mapToDouble(Long::doubleValue).sum()
                <= memory.get().spareBytes() / 2.0) {
            Instant until = clock.instant().plus(COUNTED);
            large(blobs).forEach((digest, sizeBytes) -> add(digest, new Admission(sizeBytes, until)));
        }
    }

    /** Records blobs that the daemon may have cached before its restart. */
    void restore(Map<Digest, Long> blobs) {
        large(blobs).keySet().forEach(digest -> add(digest, Admission.ENDED));
    }

    private void add(Digest digest, Admission admission) {
        admitted.put(digest, admission);
        if (!isPinned.test(digest)) { // only now, because its last pin may end at any moment
            release(digest);
        }
    }

    /** Smaller blobs never bypass the page cache, and a data set of them must not fill the heap. */
    private static Map<Digest, Long> large(Map<Digest, Long> blobs) {
        Map<Digest, Long> large = new HashMap<>(blobs);
        large.values().removeIf(sizeBytes -> sizeBytes < Chunk.SIZE_BYTES);
        return large;
    }

    /** Whether the blob has been admitted, and should still be brought into the page cache. */
    public boolean allows(Digest digest) {
        Admission admission = admitted.getOrDefault(digest, Admission.ENDED);
        return admission.sizeBytes > 0 && (clock.instant().isBefore(admission.countedUntil) || !isStored.test(digest));
    }

    /** A live view of the pinned blobs that the daemon may have cached. */
    public Set<Digest> cached() {
        return Collections.unmodifiableSet(admitted.keySet());
    }

    /** Stops the caching of a blob, but keeps it among those that are {@link #cached}. */
    public void revoke(Digest digest) {
        admitted.computeIfPresent(digest, (_, _) -> Admission.ENDED);
    }

    /** Forgets a blob whose last pin has ended, or whose pages were dropped. */
    public void release(Digest digest) {
        admitted.remove(digest);
    }
}
