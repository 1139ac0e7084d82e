package ringpull.cluster.records;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Stream;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.NameMark;
import ringpull.core.blob.OriginVerdict;
import ringpull.core.blob.PrivateNames;
import ringpull.core.blob.Source;
import ringpull.store.BlobStore;
import ringpull.store.TagRecords;
import ringpull.store.TagRecords.TagRecord;

/**
 * Records that map a key to a blob, and that every member can find. Thread-safe.
 *
 * <p>A record is stored like a tag's. While the node has the record's blob, it announces the key's {@link NameMark} in its inventory, so
 * other members know whom to ask. The marker takes no space in the store, and returns with the record after a restart.
 */
public final class SharedRecords {
    /** More than the store keeps records, so that markers of forgotten records are dropped only rarely. */
    private static final int MARKERS_MAX = 65_536;

    private static final Duration FAILURE_ANNOUNCED = Duration.ofMinutes(1);

    private final TagRecords stored;
    private final RecordPeers peers;
    private final PrivateNames names;
    private final InstantSource clock;
    private final Markers markers;
    private final Set<ImageName> builtHere = ConcurrentHashMap.newKeySet();
    private final Set<ImageName> failedHere = ConcurrentHashMap.newKeySet();

    /**
     * @param sizeBytes a hint, if the record is another member's
     * @param age the time since the record was made
     * @param member the name of the member that has the record; empty for this node
     */
    public record Found(Digest digest, long sizeBytes, Duration age, String member) {}

    /** Announces the stored records. The store's blobs must already be announced to the ring by an earlier listener. */
    public SharedRecords(
            BlobStore store, TagRecords stored, RecordPeers peers, PrivateNames names, InstantSource clock) {
        this.names = names;
        this.stored = stored;
        this.peers = peers;
        this.clock = clock;
        markers = new Markers(store, peers);
        store.listen(markers);
        announceAll();
    }

    /** A key for a fact that has no name of its own. It does not reveal the subject. */
    public static ImageName key(String subject, String kind) {
        return new ImageName(
                new Source.Url(
                        Digest.of(subject.getBytes(StandardCharsets.UTF_8)).hex()),
                kind);
    }

    /** Whether records of this key are announced. Those of tags and of origins' other answers are found only at their homes. */
    public static boolean isShared(ImageName key) {
        return (key.source() instanceof Source.Url && !TagRecords.isAnonymousAnswer(key))
                || key.isPublished()
                || (key.source() instanceof Source.Hub && key.reference().equals(TagRecords.FILE_LIST));
    }

    private static Digest marker(ImageName key) {
        return key.source() instanceof Source.Url(String hash)
                        && key.reference().equals(TagRecords.IMPORTED)
                ? Digest.tryParse("sha256:" + hash).orElseGet(() -> NameMark.digest(key))
                : NameMark.digest(key);
    }

    /** The name in the store of the blob with a record's digest. See {@link PrivateNames#ofRecord}. */
    public Digest blob(ImageName key, Digest recorded) {
        return names.ofRecord(key, recorded);
    }

    private synchronized void announceAll() {
        Map<Digest, Digest> bindings = new HashMap<>();
        stored.all().forEach((key, record) -> {
            if (isShared(key)) {
                bindings.put(marker(key), blob(key, record.digest()));
            }
        });
        markers.reset(bindings);
    }

    /** Records a blob under a key, in place of this node's earlier record. The blob may arrive later. Does not block. */
    public void put(ImageName key, Digest digest, String mediaType, long sizeBytes) {
        put(key, new TagRecord(digest, mediaType, sizeBytes, clock.instant()));
    }

    /** The same for a record that was made earlier, unless this node has a later one. */
    public synchronized void adopt(ImageName key, TagRecord record) {
        if (stored.find(key)
                .filter(own -> own.resolvedAt().isAfter(record.resolvedAt()))
                .isEmpty()) {
            put(key, record);
        }
    }

    private synchronized void put(ImageName key, TagRecord record) {
        if (!isShared(key)) {
            throw new IllegalArgumentException("not the key of a shared record: " + key);
        }
        stored.record(key, record);
        markers.bind(marker(key), blob(key, record.digest()));
        if (markers.count() > MARKERS_MAX) {
            announceAll();
        }
    }

    /** Replaces a record with one that is derived from others, or withdraws it. The supplier runs under the lock of all records. */
    public synchronized void derive(ImageName key, Supplier<Optional<TagRecord>> supplier) {
        Optional<TagRecord> next = supplier.get();
        if (!next.equals(stored.find(key).filter(own -> !own.verdict().isRefusal()))) {
            put(key, next.orElseGet(() -> TagRecord.of(OriginVerdict.MISSING, clock.instant())));
        }
    }

    /** This node's record. */
    public Optional<Found> own(ImageName key) {
        return stored.find(key).filter(record -> !record.verdict().isRefusal()).map(record -> {
            Duration age = Duration.between(record.resolvedAt(), clock.instant());
            return new Found(record.digest(), record.sizeBytes(), age.isNegative() ? Duration.ZERO : age, "");
        });
    }

    /** This node's record and the latest one of the other members, the later first. Asks for no record if no member announces the key. */
    public List<Found> find(ImageName key) throws InterruptedException {
        return peers.findAnnouncers(marker(key)).isEmpty() ? own(key).stream().toList() : search(key);
    }

    /** As {@link #find}, but always asks the key's home and the members that follow it. Blocks for about a second at most. */
    public List<Found> search(ImageName key) throws InterruptedException {
        Optional<Found> others = peers.recall(key, peers.findAnnouncers(marker(key)))
                .filter(known -> !known.verdict().isRefusal())
                .map(known -> new Found(known.tag().digest(), known.tag().sizeBytes(), known.age(), known.member()));
        return Stream.concat(own(key).stream(), others.stream())
                .sorted(Comparator.comparing(Found::age))
                .toList();
    }

    /** The other members that announce the key, in random order. Does not block. */
    public List<Member> announcers(ImageName key) {
        return peers.announcers(marker(key));
    }

    /** Whether other members can find this node's records. They cannot in a ring without a secret or certificates. */
    public boolean areFound() {
        return peers.shareRecords();
    }

    /**
     * Lets one member build the content of a key: the first that asks the key's home. The others wait, and one of them takes over if
     * that member fails or dies.
     *
     * @param isForRing false to take turns only with other callers on this node
     * @return the turn, which the caller closes after it has stored the content; empty if the waiter is done
     */
    public Optional<BuildTurn> buildOnce(ImageName key, boolean isForRing, BuildTurn.Waiter waiter)
            throws InterruptedException {
        return BuildTurn.await(key, waiter, isForRing ? peers : RecordPeers.NONE, builtHere);
    }

    /**
     * Announces a marker with a positive number, which other members see as its size. Nothing is stored, so it ends with this process.
     *
     * @return withdraws the marker
     */
    public Runnable announce(Digest marker, long number) {
        peers.announce(marker, number);
        return () -> peers.announce(marker, false);
    }

    /** Announces a key without a record for a minute. It tells the waiters of {@link #buildOnce} that no member should try again. */
    public void announceFailure(ImageName key) {
        peers.announce(marker(key), true);
        failedHere.add(key);
        CompletableFuture.delayedExecutor(FAILURE_ANNOUNCED.toSeconds(), TimeUnit.SECONDS, Thread::startVirtualThread)
                .execute(() -> {
                    failedHere.remove(key);
                    peers.announce(marker(key), false);
                });
    }

    /** Whether this node or another announces the key. Does not block. */
    public boolean isAnnounced(ImageName key) {
        return failedHere.contains(key)
                || markers.isAnnounced(marker(key))
                || !announcers(key).isEmpty();
    }

    /** Like {@link #isAnnounced}, but may ask other members who announces it. */
    public boolean isFound(ImageName key) {
        return markers.isAnnounced(marker(key))
                || !peers.findAnnouncers(marker(key)).isEmpty();
    }
}
