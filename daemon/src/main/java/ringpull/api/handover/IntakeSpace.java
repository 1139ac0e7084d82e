package ringpull.api.handover;

import com.google.common.collect.Comparators;
import com.google.common.collect.HashMultiset;
import com.google.common.collect.Multiset;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.catalog.publish.PublishedNames;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.cluster.rpc.Answers;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;
import ringpull.core.manifest.ContentPart;
import ringpull.store.BlobStore;
import ringpull.store.BlobSummary;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;

/** Makes space for what other members hand over. The store's own eviction would also take last copies that have no origin. Thread-safe. */
final class IntakeSpace {
    /** Limit of blobs that are evicted for one request. */
    private static final int EVICTED_MAX = 250_000;

    private final FileBlobStore store;
    private final RingNode ring;
    private final Supplier<PublishedNames> published;

    /** The blobs that running calls will store. Guarded by the monitor. */
    private final Multiset<ContentPart> promised = HashMultiset.create();

    /** See {@link #spare}. An entry expires in case its handover was cancelled. Guarded by the monitor. */
    private final Set<Digest> spared = Caches.set(EVICTED_MAX, Duration.ofHours(1), System::nanoTime);

    private record Victim(BlobSummary blob, boolean isLastCopy) {}

    IntakeSpace(FileBlobStore store, RingNode ring, Supplier<PublishedNames> published) {
        this.store = store;
        this.ring = ring;
        this.published = published;
    }

    /**
     * Reserves space until {@link #release}. Returns false if there is not enough.
     *
     * @param replacesCache whether last copies may be evicted too, if they can be downloaded again
     */
    synchronized boolean reserve(Set<ContentPart> missing, boolean replacesCache) throws IOException {
        Map<Digest, Long> expected = Stream.concat(promised.stream(), missing.stream())
                .collect(Collectors.toMap(ContentPart::digest, ContentPart::sizeBytes, Math::max));
        // Without the space that released pins keep for a while.
        long limitBytes = Math.min(store.usage().quotaBytes(), store.capacity().quotaBytes());
        long lackingBytes = store.bytesWith(expected) - limitBytes;
        if (replacesCache) {
            // An abandoned download keeps its space until it is evicted. A running one cannot be discarded.
            for (BlobStore.PartialInfo partial : store.partials()) {
                if (lackingBytes > 0 && store.summary(partial.digest()).isEmpty() && store.discard(partial.digest())) {
                    lackingBytes -= partial.sizeBytes();
                }
            }
        }
        List<Victim> victims = lackingBytes > 0 ? victims(replacesCache) : List.of();
        if (lackingBytes
                <= victims.stream().mapToLong(victim -> victim.blob.sizeBytes()).sum()) {
            for (Victim victim : victims) {
                if (lackingBytes > 0 && store.discard(victim.blob.digest())) {
                    lackingBytes -= victim.blob.sizeBytes();
                }
            }
        }
        if (lackingBytes <= 0) {
            promised.addAll(missing);
        }
        return lackingBytes <= 0;
    }

    /** Refuses a copy that no command has asked for, if pins would then fill more than half of the store. */
    void checkRoomForMounts(Map<Digest, Long> blobs) {
        long newBytes = blobs.entrySet().stream()
                .filter(blob -> !store.hasLastingPin(blob.getKey()))
                .mapToLong(Map.Entry::getValue)
                .sum();
        if (newBytes > 0
                && store.pins().pinnedBytes() + newBytes > store.capacity().bytes() / 2) {
            throw Answers.refusal(
                    "the copy would leave less than half of its store for mounts and the cache: pass --copies"
                            + " to demand it, or "
                            + store.capacity().advice(2 * (store.pins().pinnedBytes() + newBytes)));
        }
    }

    synchronized void release(Set<ContentPart> parts) {
        parts.forEach(promised::remove);
    }

    /**
     * Keeps blobs that are cache here and irreplaceable for a sender, which relies on these copies. The rest of its handover would
     * otherwise displace them.
     */
    synchronized void spare(List<Digest> blobs) {
        blobs.stream().filter(store.evictions()::isReplaceable).forEach(spared::add);
    }

    /** Ends {@link #spare}, when the sender has delivered everything. */
    synchronized void confirmed(Set<Digest> blobs) {
        blobs.forEach(spared::remove);
    }

    /** Copies come before last copies, and in each group the least recently used first. */
    private List<Victim> victims(boolean replacesCache) throws IOException {
        Set<Digest> added = blobsOfAddedFiles();
        Set<MemberId> staying = Handover.staying(ring);
        return store.blobs()
                // The other holders of a blob without an origin may give it up at the same moment, or a drain may rely
                // on this copy.
                .filter(blob ->
                        store.isEvictable(blob.digest()) && store.evictions().isReplaceable(blob.digest()))
                .filter(blob -> !added.contains(blob.digest()) && !spared.contains(blob.digest()))
                .map(blob -> new Victim(
                        blob,
                        ring.confirmed(blob.digest()).stream()
                                .noneMatch(holder ->
                                        staying.contains(holder.member().id()))))
                .filter(victim -> replacesCache || !victim.isLastCopy)
                .collect(Comparators.least(
                        EVICTED_MAX,
                        Comparator.comparing(Victim::isLastCopy).thenComparing(victim -> victim.blob.lastUse())));
    }

    /** Such a blob may also belong to an image or to an old version, and then looks replaceable. */
    private Set<Digest> blobsOfAddedFiles() throws IOException {
        Set<Digest> blobs = new HashSet<>();
        for (NamedContent header : store.names().headers()) {
            if (header.kind() == NamedContent.Kind.FILES && !published.get().isReplaced(header)) {
                store.names()
                        .find(header.id())
                        .ifPresent(content -> content.parts().forEach(part -> blobs.add(part.digest())));
            }
        }
        return blobs;
    }
}
