package ringpull.api.handover;

import com.google.common.collect.HashMultiset;
import com.google.common.collect.Iterators;
import com.google.common.collect.Maps;
import com.google.common.collect.Multiset;
import io.grpc.Deadline;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.api.members.MissReason;
import ringpull.api.members.OtherMembers;
import ringpull.api.members.TakePieces;
import ringpull.catalog.name.DefaultPins;
import ringpull.catalog.name.Holdings;
import ringpull.catalog.name.NameRecorder;
import ringpull.catalog.publish.PublishedNames;
import ringpull.catalog.publish.record.NameRecord;
import ringpull.catalog.publish.record.RecordCodec;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.ring.Holders;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.Restriction;
import ringpull.cluster.ring.RingLimits;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reference;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Wait;
import ringpull.store.BlobOrigins;
import ringpull.store.BlobSummary;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.Names;
import ringpull.store.PinOwner;
import ringpull.store.Pins;
import ringpull.store.StoredBlob;
import ringpull.store.TagRecords;
import ringpull.store.TagRecords.TagRecord;
import ringpull.v1.DrainEvent;
import ringpull.v1.MissedNode;
import ringpull.v1.TakeRequest;

/**
 * One attempt to get every blob of a drained or cordoned node confirmed by a member that stays.
 *
 * <p>Copying only the blobs that no other member announces is not safe: such a member may be draining at the same moment, and relying
 * on this node's copy. So announced blobs are confirmed too. Nor can success depend on every blob, because all caches of a ring
 * eventually fill up.
 *
 * <p>Pins and blobs without an origin are therefore <em>essential</em>. They go first with their records, and alone decide whether the
 * attempt has failed. The cache follows, as far as space and time allow. An essential blob that this node cannot read is saved only if
 * another member has it, and confirms that.
 *
 * <p>Blobs travel in batches, and a name's blobs stay together where possible. A batch is offered to a few members, beginning with
 * those that hold most of it. If none takes an essential batch, they are asked again, and may then displace their cache. At the end,
 * the takers confirm their batches once more, because they may have evicted them or died meanwhile.
 *
 * <p>A drained node stops announcing each delivered blob, so that the taker no longer counts on this copy. A cordoned node keeps
 * serving. If content is added, published or pinned during the attempt, the rest of the cache is skipped, and the {@link Outcome} asks
 * for another attempt.
 *
 * <p>{@link #run} is called once, and blocks. It plans a window of blobs at a time, and delivers several batches in parallel.
 * See docs/design/membership.md#draining.
 */
final class Handover {
    private static final Logger log = LoggerFactory.getLogger(Handover.class);
    private static final int BATCHES_AT_ONCE = 4;
    private static final int MEMBERS_TRIED_MAX = 8;

    private static final String TIMED_OUT = "the timeout has passed: run drain again, or raise --timeout";

    /** About this many blobs are planned and delivered before the next ones are read. */
    private static final int WINDOW_BLOBS = 16_384;

    /** Last copies without a name are grouped up to this size. A larger one goes alone, to any member that has space for it. */
    private static final long GROUPED_BYTES_MAX = 1 << 20;

    private final RingNode ring;
    private final OtherMembers others;
    private final FileBlobStore store;
    private final PublishedNames published;
    private final RecordTransfer records;
    private final Deadline end;
    private final String cordon;
    private final BooleanSupplier isHurried;
    private final HandoverTally tally;
    private final Set<MemberId> staying;
    private final long changes;

    private final Queue<Taken> deliveries = new ConcurrentLinkedQueue<>();
    private volatile boolean leavesOriginal;

    private record Taken(String description, NamedContent header, List<Digest> blobs, Member by, boolean isEssential) {}

    /**
     * @param event the final one
     * @param leavesOriginal whether content without an origin may have no other copy
     * @param isOutdated whether content was added, published or pinned meanwhile, which needs another attempt
     * @param changes the value of {@link Names#changes} that the attempt covers
     */
    record Outcome(DrainEvent event, boolean leavesOriginal, boolean isOutdated, long changes) {
        boolean hasFailed() {
            return event.getUnsavedTotal() > 0;
        }
    }

    /**
     * @param cordon the id of this node's cordon, or empty for a drain
     * @param isHurried whether the rest of the cache must stay behind
     */
    Handover(
            RingNode ring,
            OtherMembers others,
            FileBlobStore store,
            PublishedNames published,
            RecordTransfer records,
            String cordon,
            Deadline end,
            BooleanSupplier isHurried,
            HandoverTally tally) {
        this.ring = ring;
        this.others = others;
        this.store = store;
        this.published = published;
        this.records = records;
        this.end = end;
        this.isHurried = isHurried;
        this.changes = store.names().changes();
        this.tally = tally;
        this.cordon = cordon;
        this.staying = staying(ring);
    }

    /** The other members that are alive, and neither drained nor cordoned. */
    static Set<MemberId> staying(RingNode ring) {
        Set<MemberId> cordoned = ring.with(Restriction.CORDONED);
        return ring.members().stream()
                .filter(state -> state.eligible() && state.status() == Membership.Status.ALIVE)
                .map(state -> state.member().id())
                .filter(id -> !id.equals(ring.self().id()) && !cordoned.contains(id))
                .collect(Collectors.toSet());
    }

    /** @param isWorthSaving selects the blobs to hand over */
    Outcome run(NameRecorder names, Predicate<BlobSummary> isWorthSaving) throws IOException, InterruptedException {
        if (!store.awaitUnindexed(Duration.ZERO)) {
            tally.failed(
                    "blobs that are not in the index yet",
                    List.of(),
                    "the daemon is still verifying them: run drain again, or raise --timeout");
            leavesOriginal = true;
        }
        Holdings holdings = names.holdings();
        // Small blobs without a name are cached answers, which go with their records.
        Predicate<BlobSummary> isWanted =
                isWorthSaving.and(blob -> blob.sizeBytes() > HomeAnswers.SMALL_BYTES || holdings.isNamed(blob));
        tally.expect(
                store.blobs().filter(isWanted).mapToLong(BlobSummary::sizeBytes).sum());
        Predicate<StoredBlob> isWorthSending = blob -> isWorthSaving.test(blob.summary());

        Set<String> essentialNames = deliverEssentialNames(holdings, isWorthSaving);
        deliverBlobs(
                holdings.unnamed()
                        .filter(isWanted)
                        .filter(blob -> !store.evictions().isReplaceable(blob.digest())),
                true);
        deliverBlobs(essentialUnreadable(isWorthSaving).filter(this::hasHolder), true);
        Map<Digest, Member> essential = tally.takers();
        Map<ImageName, TagRecord> ofCache = records.all();
        // Records without a blob say who may read, and what an origin has withdrawn.
        Map<ImageName, TagRecord> first = new HashMap<>(Maps.filterEntries(
                ofCache,
                entry -> entry.getValue().digest().equals(TagRecords.NO_DIGEST)
                        || records.blob(entry.getKey(), entry.getValue())
                                .filter(blob -> essential.containsKey(blob.digest()))
                                .isPresent()));
        ofCache.keySet().removeAll(first.keySet());
        RecordHandover sender = new RecordHandover(ring, others, records, end);
        sender.run(first, essential, isWorthSending)
                .ifPresent(why -> tally.failed("the records by which other nodes find pinned names", List.of(), why));
        for (String name : published.handOver(() -> !end.isExpired())) {
            tally.failed("the record of " + name, List.of(), "no other node has confirmed it: see ringpull members");
        }

        deliverCachedNames(holdings.withHidden(header -> !essentialNames.contains(header.id())), isWorthSaving);
        deliverBlobs(store.blobs().filter(isWanted).filter(blob -> !isLate(blob, holdings)), false);
        if (!hasChanged()) {
            sender.run(ofCache, tally.takers(), isWorthSending)
                    .ifPresent(why -> log.warn("the records of cached models and URLs were not handed over: {}", why));
        }

        // A member may have evicted its batch since, or died. The cache may have used up the time for this check.
        each(List.copyOf(deliveries), BATCHES_AT_ONCE, this::confirm);

        failUnreadable(isWorthSaving);

        // Libraries, imported images and a running add store blobs without a record.
        return result(hasChanged()
                || store.blobs()
                        .filter(isWanted)
                        .filter(tally::isUntried)
                        .anyMatch(blob -> isAdded(blob) && holders(blob).isEmpty()));
    }

    private Stream<BlobSummary> essentialUnreadable(Predicate<BlobSummary> isWorthSaving) {
        List<BlobSummary> unreadable = store.unreadable().filter(isWorthSaving).toList();
        if (unreadable.isEmpty()) {
            return Stream.empty();
        }
        Set<Digest> pinned = store.pins().all().stream()
                .filter(CordonPins::isHandedOver)
                .flatMap(pin -> pin.content().parts().stream())
                .flatMap(part -> store.names().unreadable(part).stream())
                .map(BlobSummary::digest)
                .collect(Collectors.toSet());
        return unreadable.stream().filter(blob -> pinned.contains(blob.digest()) || store.isOriginal(blob.digest()));
    }

    private void failUnreadable(Predicate<BlobSummary> isWorthSaving) {
        Map<Digest, Member> takers = tally.takers();
        List<BlobSummary> unsaved = essentialUnreadable(isWorthSaving)
                .filter(blob -> !takers.containsKey(blob.digest()))
                .toList();
        if (!unsaved.isEmpty()) {
            tally.failed(
                    "pinned or added blobs that cannot be read",
                    unsaved,
                    "no other node has confirmed a copy: see ringpull status");
        }
        if (unsaved.stream().anyMatch(blob -> store.isOriginal(blob.digest()))) {
            leavesOriginal = true;
        }
    }

    private boolean hasHolder(BlobSummary blob) {
        return !holders(blob).isEmpty();
    }

    private boolean hasChanged() {
        return store.names().changes() != changes;
    }

    private boolean isAdded(BlobSummary blob) {
        return store.find(blob.digest())
                .filter(stored -> stored.sources().contains(StoredBlob.ADDED))
                .isPresent();
    }

    /** Whether a blob was added after the essential ones had been handed over. It needs another attempt. */
    private boolean isLate(BlobSummary blob, Holdings holdings) {
        return !holdings.isNamed(blob) && !store.evictions().isReplaceable(blob.digest()) && isAdded(blob);
    }

    /** The blobs without an origin. The file list of a model has none of its own, but the hub can replace it. */
    private List<BlobSummary> originals(NamedContent content, List<BlobSummary> blobs) {
        return blobs.stream()
                .filter(blob -> content.kind() == NamedContent.Kind.FILES
                        ? store.find(blob.digest())
                                .filter(stored -> !BlobOrigins.hasOrigin(stored))
                                .isPresent()
                        : isAdded(blob))
                .toList();
    }

    /** Collects batches, and delivers them whenever there are enough. */
    private final class Window {
        private final List<HandoverBatch> batches = new ArrayList<>();
        private final boolean isEssential;
        private int parts;

        Window(boolean isEssential) {
            this.isEssential = isEssential;
        }

        void add(List<HandoverBatch> more) throws InterruptedException {
            batches.addAll(more);
            parts += more.stream()
                    .mapToInt(batch -> batch.content().parts().size())
                    .sum();
            if (parts >= WINDOW_BLOBS) {
                flush();
            }
        }

        void flush() throws InterruptedException {
            each(batches, BATCHES_AT_ONCE, batch -> deliver(batch, isEssential));
            batches.clear();
            parts = 0;
        }
    }

    /** Delivers the pinned names, and then those with a last copy that has no origin, each as a whole. Returns their ids. */
    private Set<String> deliverEssentialNames(Holdings holdings, Predicate<BlobSummary> isWorthSaving)
            throws IOException, InterruptedException {
        Set<String> pinned = store.pins().all().stream()
                .filter(CordonPins::isHandedOver)
                .map(pin -> pin.content().id())
                .collect(Collectors.toSet());
        Predicate<NamedContent> isPinned = header -> pinned.contains(header.id());
        // Old versions of a published name fill a store like a cache, unless they are pinned.
        Iterator<Holdings.Entry> entries = Iterators.concat(
                holdings.entries(isPinned).iterator(),
                holdings.withHidden(isPinned.or(published::isReplaced).negate()).iterator());
        Set<String> delivered = new HashSet<>();
        Window window = new Window(true);
        while (entries.hasNext()) {
            Holdings.Entry entry = entries.next();
            List<BlobSummary> blobs = Stream.concat(
                            entry.blobs().stream(), entry.unreadable().stream().filter(this::hasHolder))
                    .filter(isWorthSaving)
                    .toList();
            List<BlobSummary> originals = originals(entry.content(), blobs);
            if (isPinned.test(entry.content()) ? !blobs.isEmpty() : hasLastCopy(originals)) {
                delivered.add(entry.content().id());
                window.add(batches(entry, blobs));
            } else {
                window.add(withoutNames(originals));
            }
        }
        window.flush();
        return delivered;
    }

    private void deliverCachedNames(Stream<Holdings.Entry> names, Predicate<BlobSummary> isWorthSaving)
            throws InterruptedException {
        Window window = new Window(false);
        for (Iterator<Holdings.Entry> entries = names.iterator(); entries.hasNext(); ) {
            Holdings.Entry entry = entries.next();
            List<BlobSummary> blobs =
                    entry.blobs().stream().filter(isWorthSaving).toList();
            if (hasLastCopy(blobs)) {
                window.add(List.of(new HandoverBatch(entry.content(), blobs, false, 0, cordon)));
            }
        }
        window.flush();
    }

    private void deliverBlobs(Stream<BlobSummary> blobs, boolean isEssential) throws InterruptedException {
        Iterator<List<BlobSummary>> rest =
                Iterators.partition(blobs.filter(tally::isUntried).iterator(), WINDOW_BLOBS);
        while (rest.hasNext()) {
            each(withoutNames(rest.next()), BATCHES_AT_ONCE, batch -> deliver(batch, isEssential));
        }
    }

    private boolean hasLastCopy(List<BlobSummary> blobs) {
        return blobs.stream().anyMatch(blob -> holders(blob).isEmpty());
    }

    /**
     * Groups blobs by a member that already has them. The member with the most of them is preferred: one that has a single blob of some
     * added files may know it only as cache, and evict it for a later batch.
     */
    private List<HandoverBatch> withoutNames(List<BlobSummary> blobs) {
        List<HandoverBatch> batches = new ArrayList<>();
        Map<Optional<MemberId>, List<BlobSummary>> byHolder = new HashMap<>();
        Multiset<MemberId> held = HashMultiset.create();
        blobs.forEach(blob -> holders(blob).forEach(member -> held.add(member.id())));
        Comparator<MemberId> preferred =
                Comparator.<MemberId>comparingInt(held::count).reversed().thenComparing(Comparator.naturalOrder());
        for (BlobSummary blob : blobs) {
            List<Member> holders = holders(blob);
            if (holders.isEmpty() && blob.sizeBytes() > GROUPED_BYTES_MAX) {
                batches.addAll(HandoverBatch.of(List.of(blob), cordon));
            } else {
                byHolder.computeIfAbsent(holders.stream().map(Member::id).min(preferred), _ -> new ArrayList<>())
                        .add(blob);
            }
        }
        byHolder.values().forEach(group -> batches.addAll(HandoverBatch.of(group, cordon)));
        return batches;
    }

    /** A pin that this node took over in another member's cordon still belongs to that cordon, as long as that member is in the ring. */
    private List<HandoverBatch> batches(Holdings.Entry entry, List<BlobSummary> blobs) {
        Map<String, List<Pins.Pin>> byCordon = entry.pins().stream()
                .filter(CordonPins::isHandedOver)
                .collect(Collectors.groupingBy(
                        pin -> canEnd(CordonPins.cordonOf(pin)) ? CordonPins.cordonOf(pin) : cordon));
        List<HandoverBatch> batches = new ArrayList<>();
        for (String owner : byCordon.isEmpty() ? Set.of(cordon) : byCordon.keySet()) {
            List<Pins.Pin> pins = byCordon.getOrDefault(owner, List.of());
            boolean isPinned = pins.stream().anyMatch(pin -> pin.owner() == PinOwner.Kind.OPERATOR);
            batches.add(new HandoverBatch(entry.content(), blobs, isPinned, keptVersions(pins), owner));
        }
        return batches;
    }

    private boolean canEnd(String otherCordon) {
        return !otherCordon.isEmpty()
                && ring.members().stream()
                        .anyMatch(state -> state.status().counts()
                                && otherCordon.startsWith(state.member().id().hex()));
    }

    private boolean hasOnlyDefaultPins(NamedContent content) {
        return content.isAdded()
                && store.pins().of(PinOwner.Kind.OPERATOR).stream()
                        .filter(pin -> pin.content().id().equals(content.id()))
                        .allMatch(DefaultPins::isOne);
    }

    private int keptVersions(List<Pins.Pin> pins) {
        return pins.stream()
                .filter(pin -> pin.owner() == PinOwner.Kind.PUBLISHER)
                .mapToInt(pin -> Math.max(
                        1,
                        published
                                .record(pin.content().name())
                                .map(NameRecord::keptVersions)
                                .orElse(NameRecord.DEFAULT_KEEP)))
                .max()
                .orElse(0);
    }

    private TakeRequest request(HandoverBatch batch) {
        TakeRequest.Builder request =
                batch.request(store).setIsDefaultPin(batch.isPinned() && hasOnlyDefaultPins(batch.content()));
        if (Reference.parse(batch.content().name()) instanceof Reference.Published) {
            published.record(batch.content().name()).map(RecordCodec::encode).ifPresent(request::setPublished);
        }
        return request.build();
    }

    private List<Member> holders(BlobSummary blob) {
        return ring.holders(blob.digest()).stream()
                .map(Holders.Holder::member)
                .filter(member -> staying.contains(member.id()))
                .toList();
    }

    /** Those that hold most of the batch come first, and then the others in the rendezvous order. */
    private List<Member> candidates(HandoverBatch batch) {
        Map<Member, Long> heldBytes = new HashMap<>();
        batch.blobs()
                .forEach(blob -> holders(blob).forEach(member -> heldBytes.merge(member, blob.sizeBytes(), Long::sum)));
        return Stream.concat(
                        heldBytes.entrySet().stream()
                                .sorted(Map.Entry.<Member, Long>comparingByValue()
                                        .reversed()
                                        .thenComparing(held -> held.getKey().id()))
                                .map(Map.Entry::getKey),
                        ring.order(batch.blobs().getFirst().digest(), RingLimits.MEMBERS).stream())
                .filter(member -> staying.contains(member.id()))
                .distinct()
                .limit(MEMBERS_TRIED_MAX)
                .toList();
    }

    private void deliver(HandoverBatch batch, boolean isEssential) {
        // A new checkpoint must not wait for the cache, which the next attempt covers.
        BooleanSupplier isWanted = () -> isEssential || !(hasChanged() || isHurried.getAsBoolean() || end.isExpired());
        if (!isWanted.getAsBoolean()) {
            tally.leave(batch.blobs(), TIMED_OUT);
            return;
        }
        TakeRequest request = request(batch);

        List<String> reasons = new ArrayList<>();
        List<Member> candidates = candidates(batch);
        // Essential content displaces last copies only if no member has space without that.
        for (boolean mayEvict : isEssential ? List.of(false, true) : List.of(false)) {
            reasons.clear();
            TakeRequest sent = request.toBuilder()
                    .setPin(batch.isPinned())
                    .setReplacesCache(mayEvict)
                    .build();
            for (Member member : candidates) {
                Optional<MissedNode> missed = take(member, sent, end, isWanted);
                if (missed.isEmpty()) {
                    delivered(batch, member, isEssential);
                    return;
                }
                if (!isWanted.getAsBoolean()) {
                    tally.leave(batch.blobs(), TIMED_OUT);
                    return;
                }
                reasons.add(missed.get().getNode() + ": " + missed.get().getDetail());
            }
        }
        String why = reasons.isEmpty()
                ? "no other node is available"
                : reasons.stream().limit(2).collect(Collectors.joining("; "));
        boolean isDivided = !batch.content().name().isEmpty()
                && (batch.content().isHidden()
                        ? batch.blobs().size() > HandoverBatch.BLOBS_MAX
                        : !TakePieces.fitsOneMessage(request))
                && !end.isExpired();
        if (isDivided) {
            // Several members may have space together.
            batch.divide().forEach(part -> deliver(part, isEssential));
        }
        if (!isDivided || batch.isKept()) {
            missed(batch.description(), batch.content(), batch.blobs(), isEssential, end.isExpired() ? TIMED_OUT : why);
        }
    }

    private Optional<MissedNode> take(Member member, TakeRequest request, Deadline until, BooleanSupplier isWanted) {
        return until.isExpired()
                ? Optional.of(OtherMembers.missed(member.name(), MissReason.TIMEOUT, TIMED_OUT))
                : others.take(member, until, request, tally::copied, isWanted);
    }

    /**
     * Once this node no longer announces a blob, others stop reading it from here, and treat their own as the last copy. A cordoned node
     * keeps serving.
     */
    private void delivered(HandoverBatch batch, Member member, boolean isEssential) {
        List<Digest> digests = batch.blobs().stream().map(BlobSummary::digest).toList();
        deliveries.add(new Taken(batch.description(), batch.content().header(), digests, member, isEssential));
        tally.taken(batch.blobs(), member);
        if (cordon.isEmpty()) {
            digests.forEach(ring::drop);
        }
    }

    private void confirm(Taken delivery) {
        if (hasChanged() || (!delivery.isEssential && (end.isExpired() || isHurried.getAsBoolean()))) {
            return;
        }
        Deadline until = end.offset(ring.timeouts().nanos(Wait.ADMIN_CALL), TimeUnit.NANOSECONDS);
        List<BlobSummary> blobs = delivery.blobs.stream()
                .flatMap(digest -> store.summary(digest).stream())
                .toList();
        HandoverBatch.of(blobs, cordon).stream()
                .flatMap(batch ->
                        take(
                                delivery.by,
                                batch.request(store).setCheckOnly(true).build(),
                                until,
                                () -> true)
                                .stream())
                .findFirst()
                .ifPresent(node -> {
                    tally.lost(blobs, delivery.by);
                    missed(
                            delivery.description,
                            delivery.header,
                            blobs,
                            delivery.isEssential,
                            node.getNode() + ": " + node.getDetail());
                });
    }

    private void missed(
            String description, NamedContent content, List<BlobSummary> blobs, boolean isEssential, String reason) {
        if (!isEssential) {
            tally.leave(blobs, reason);
            return;
        }
        tally.failed(description, blobs, reason);
        if (!originals(content, blobs).isEmpty()) {
            leavesOriginal = true;
        }
    }

    /** What could not be saved stays available to the other members for as long as this node runs. */
    private Outcome result(boolean isOutdated) {
        if (isOutdated) {
            tally.failed(
                    "content that was added meanwhile",
                    List.of(),
                    "stop the jobs that add content, and run drain again");
        }
        tally.remaining().stream()
                .flatMap(digest -> store.summary(digest).stream())
                .forEach(blob -> ring.hold(blob.digest(), blob.sizeBytes()));
        return new Outcome(tally.finalEvent(), leavesOriginal || isOutdated, isOutdated, changes);
    }

    static <T> void each(List<T> items, int atOnce, Consumer<T> work) throws InterruptedException {
        Tasks.inParallel("handover", atOnce, items, item -> Executors.callable(() -> work.accept(item)))
                .forEach(Future::resultNow);
    }
}
