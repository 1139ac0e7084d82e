package ringpull.catalog.tag;

import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.records.SharedRecords;
import ringpull.cluster.records.SharedRecords.Found;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.OriginVerdict;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.Caches;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.store.BlobStore;
import ringpull.store.TagRecords;

/** Finds the versions of tags and branches that nodes have pinned, and reports those that stand in during an outage. Thread-safe. */
public final class PinnedNames {
    private static final int REPORTED_MAX = 64;

    /** For an origin that stays down, and that nobody asks any more. */
    private static final Duration REPORTED_FOR = Duration.ofHours(1);

    private final SharedRecords shared;
    private final Verdicts verdicts;
    private final BlobStore store;
    private final Predicate<Digest> isHeld;
    private final Optional<Duration> ageMax;
    private final Map<ImageName, Problem> used;

    /** @param ageMax the configured {@code tag_stale_max} */
    public PinnedNames(
            SharedRecords shared,
            RepositoryAccess access,
            BlobStore store,
            Predicate<Digest> isHeld,
            Optional<Duration> ageMax,
            InstantSource clock) {
        this.shared = shared;
        this.store = store;
        this.isHeld = isHeld;
        this.verdicts = access.verdicts();
        this.ageMax = ageMax;
        this.used = Caches.map(REPORTED_MAX, REPORTED_FOR, clock);
    }

    /** A few pinned versions of this node and of others, the whole and the later ones first. Each has the age of the name's last answer with it. */
    public List<Found> find(ImageName name) throws InterruptedException {
        List<Found> all = new ArrayList<>();
        for (ImageName key : PinRecords.pinnedKeys(name)) {
            all.addAll(shared.find(key));
        }
        return all;
    }

    /** Whether this node can serve a blob without its origin. One from another member must fit beside this node's pins. */
    public boolean isAvailable(Digest blob, long sizeBytes) {
        return store.summary(blob).isPresent()
                || (isHeld.test(blob)
                        && (store.isPinned(blob)
                                || sizeBytes <= store.capacity().availableBytes()));
    }

    /** Whether a pinned name may use an answer of this age. */
    public boolean isUsable(Duration age) {
        return ageMax.filter(limit -> age.compareTo(limit) > 0).isEmpty();
    }

    /** The hub's refusals of a branch are blobs, which can be evicted. So its deletion has a record of its own. */
    public static ImageName deletionKey(ImageName name) {
        return name.source() instanceof Repository ? name : new ImageName(name.source(), "deleted");
    }

    /** The age of the last answer that the name does not exist. */
    public Optional<Duration> deletedAgo(ImageName name) {
        return verdicts.find(deletionKey(name))
                .filter(last -> last.verdict().isRefusal())
                .map(HomeAnswers.Recalled::age);
    }

    /** Tells all members that a pinned name is gone. Its pin may be older than every record that the name was ever served. */
    public void deleted(ImageName name) throws InterruptedException {
        ImageName key = deletionKey(name);
        if (PinRecords.pinnedKeys(name).stream().noneMatch(shared::isAnnounced)) {
            return;
        }
        Optional<Duration> told = verdicts.find(key)
                .filter(last -> last.verdict() == OriginVerdict.DELETED)
                .map(HomeAnswers.Recalled::age);
        if (told.isEmpty()
                || find(name).stream().anyMatch(pinned -> pinned.age().compareTo(told.get()) < 0)) {
            verdicts.record(key, TagRecords.TagRecord.of(OriginVerdict.DELETED, verdicts.now()));
            verdicts.announce(key, true);
        }
    }

    /** @param shown the name as users write it */
    public void reportUse(ImageName name, String shown, String version) {
        used.put(
                name,
                new Problem(
                        ProblemType.PINNED_VERSION_USED,
                        shown,
                        shown + " resolves to its pinned version " + version
                                + ", because its origin is unavailable, and this node can get no later one whole:"
                                + " if the name has moved, pin it again when the origin is back"));
    }

    /** Whether a report waits for this origin to answer. */
    public boolean awaits(Source origin) {
        return used.keySet().stream().anyMatch(name -> name.source().wireHost().equals(origin.wireHost()));
    }

    /** Ends the reports about an origin that has answered. */
    public void answered(Source origin) {
        used.keySet().removeIf(name -> name.source().wireHost().equals(origin.wireHost()));
    }

    public List<Problem> problems() {
        return List.copyOf(used.values());
    }
}
