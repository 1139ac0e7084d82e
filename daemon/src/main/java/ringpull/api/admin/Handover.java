package ringpull.api.admin;

import com.google.common.collect.Iterators;
import io.grpc.Deadline;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.catalog.name.Holdings;
import ringpull.catalog.name.NameRecorder;
import ringpull.catalog.publish.PublishedNames;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.ring.Holders;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.MemberVersion;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.Restriction;
import ringpull.cluster.ring.RingLimits;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reference;
import ringpull.core.limits.Tasks;
import ringpull.store.BlobOrigins;
import ringpull.store.BlobSummary;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.Names;
import ringpull.store.PinOwner;
import ringpull.store.Pins;
import ringpull.store.StoredBlob;
import ringpull.v1.DrainEvent;
import ringpull.v1.MissedNode;
import ringpull.v1.TakeRequest;

/**
 * One attempt to get every blob of a drained or cordoned node confirmed by a member that stays. A blob that another member announces is confirmed
 * too, because that member may be draining at the same moment, and relying on this node's copy.
 */
final class Handover {
    private static final int BATCHES_AT_ONCE = 4;
    private static final int MEMBERS_TRIED_MAX = 8;
    private static final int UNSAVED_NAMED_MAX = 1_000;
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
    private final Consumer<DrainEvent> progress;
    private final Set<MemberId> staying;
    private final long changes;

    /** This and the following fields are guarded by the monitor. */
    private final DrainEvent.Builder figures = DrainEvent.newBuilder();

    private final Map<Digest, Member> takers = new HashMap<>();
    private final Set<Digest> unsaved = new HashSet<>();
    private final List<Taken> deliveries = new ArrayList<>();
    private final List<DrainEvent.Unsaved> failures = new ArrayList<>();

    private boolean leavesOriginal;

    private record Taken(String description, NamedContent.Kind kind, List<Digest> blobs, Member by) {}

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
     * @param copiedBytes what earlier attempts of the same command have copied
     * @param progress is called from one thread at a time
     */
    Handover(
            RingNode ring,
            OtherMembers others,
            FileBlobStore store,
            PublishedNames published,
            RecordTransfer records,
            String cordon,
            Deadline end,
            long copiedBytes,
            Consumer<DrainEvent> progress) {
        this.ring = ring;
        this.others = others;
        this.store = store;
        this.published = published;
        this.records = records;
        this.end = end;
        figures.setCopiedBytes(copiedBytes);
        this.changes = store.names().changes();
        this.progress = progress;
        this.cordon = cordon;
        this.staying = new HashSet<>(staying(ring));
        if (!cordon.isEmpty()) {
            // Earlier releases do not know whether they are cordoned, and would never release the pins.
            ring.members().stream()
                    .map(Membership.MemberState::member)
                    .filter(MemberVersion::isBefore03)
                    .forEach(member -> staying.remove(member.id()));
        }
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
        Holdings holdings = names.holdings();
        // Small blobs without a name are cached answers, which go with their records.
        Predicate<BlobSummary> isWanted =
                isWorthSaving.and(blob -> blob.sizeBytes() > HomeAnswers.SMALL_BYTES || holdings.isNamed(blob));
        synchronized (this) {
            figures.setTotalBytes(store.blobs()
                    .filter(isWanted)
                    .mapToLong(BlobSummary::sizeBytes)
                    .sum());
            progress.accept(figures.build());
        }
        deliverNames(holdings, isWorthSaving);
        Iterator<List<BlobSummary>> rest = Iterators.partition(
                store.blobs().filter(isWanted).filter(this::isUntried).iterator(), WINDOW_BLOBS);
        while (rest.hasNext()) {
            each(withoutNames(rest.next()), BATCHES_AT_ONCE, this::deliver);
        }
        new RecordHandover(ring, others, records, end)
                .run(takers, blob -> isWorthSaving.test(blob.summary()))
                .ifPresent(why -> failed("the records by which other nodes find models and URLs", 0, why));
        for (String name : published.handOver(() -> !end.isExpired())) {
            failed("the record of " + name, 0, "no other node has confirmed it: see ringpull members");
        }
        each(deliveries, BATCHES_AT_ONCE, this::confirm); // a member may have evicted its batch since, or died

        // Libraries, imported images and a running add store blobs without a record.
        return result(hasChanged()
                || store.blobs()
                        .filter(isWanted)
                        .filter(this::isUntried)
                        .anyMatch(blob -> isAdded(blob) && holders(blob).isEmpty()));
    }

    private boolean hasChanged() {
        return store.names().changes() != changes;
    }

    private boolean isAdded(BlobSummary blob) {
        return store.find(blob.digest())
                .filter(stored -> stored.sources().contains(StoredBlob.ADDED))
                .isPresent();
    }

    /** Whether a blob has no origin. The file list of a model has none of its own, but the hub can replace it. */
    private boolean hasOriginal(NamedContent.Kind kind, List<BlobSummary> blobs) {
        return kind == NamedContent.Kind.FILES
                ? !blobs.stream()
                        .flatMap(blob -> store.find(blob.digest()).stream())
                        .allMatch(BlobOrigins::hasOrigin)
                : blobs.stream().anyMatch(this::isAdded);
    }

    /** Pinned names and added files come first, then other names with a last copy, each as a whole. */
    private void deliverNames(Holdings holdings, Predicate<BlobSummary> isWorthSaving)
            throws IOException, InterruptedException {
        Set<String> pinned = store.pins().all().stream()
                .filter(CordonPins::isHandedOver)
                .map(pin -> pin.content().id())
                .collect(Collectors.toSet());
        Predicate<NamedContent> isPinned = header -> pinned.contains(header.id());
        Predicate<NamedContent> isFiles = header -> header.kind() == NamedContent.Kind.FILES;
        Iterator<Holdings.Entry> entries = Iterators.concat(
                holdings.entries(isPinned).iterator(),
                holdings.entries(isPinned.negate().and(isFiles)).iterator(),
                holdings.withHidden(isPinned.or(isFiles).negate()).iterator());
        List<HandoverBatch> window = new ArrayList<>();
        int parts = 0;
        while (entries.hasNext()) {
            Holdings.Entry entry = entries.next();
            List<BlobSummary> blobs =
                    entry.blobs().stream().filter(isWorthSaving).toList();
            for (HandoverBatch batch : batches(entry, blobs)) {
                if (!blobs.isEmpty()
                        && (batch.isKept()
                                || blobs.stream().anyMatch(blob -> holders(blob).isEmpty()))) {
                    window.add(batch);
                    parts += entry.content().parts().size();
                }
            }
            if (parts >= WINDOW_BLOBS) {
                each(window, BATCHES_AT_ONCE, this::deliver);
                window.clear();
                parts = 0;
            }
        }
        each(window, BATCHES_AT_ONCE, this::deliver);
    }

    private synchronized boolean isUntried(BlobSummary blob) {
        return !takers.containsKey(blob.digest()) && !unsaved.contains(blob.digest());
    }

    /** Groups blobs by a member that already has them. */
    private synchronized List<HandoverBatch> withoutNames(List<BlobSummary> blobs) {
        List<HandoverBatch> batches = new ArrayList<>();
        Map<Optional<MemberId>, List<BlobSummary>> byHolder = new HashMap<>();
        for (BlobSummary blob : blobs) {
            List<Member> holders = holders(blob);
            if (holders.isEmpty() && blob.sizeBytes() > GROUPED_BYTES_MAX) {
                batches.addAll(HandoverBatch.of(List.of(blob), cordon));
            } else if (holders.stream().anyMatch(Handover::isOfEarlierRelease)) {
                figures.setTotalBytes(figures.getTotalBytes() - blob.sizeBytes());
            } else {
                byHolder.computeIfAbsent(
                                holders.stream().map(Member::id).min(Comparator.naturalOrder()), _ -> new ArrayList<>())
                        .add(blob);
            }
        }
        byHolder.values().forEach(group -> batches.addAll(HandoverBatch.of(group, cordon)));
        return batches;
    }

    /** A pin that this node took over in another member's cordon still belongs to that cordon, as long as that member is in the ring. */
    private List<HandoverBatch> batches(Holdings.Entry entry, List<BlobSummary> blobs) throws IOException {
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

    private int keptVersions(List<Pins.Pin> pins) throws IOException {
        int keep = 0;
        for (Pins.Pin pin : pins) {
            if (pin.owner() == PinOwner.Kind.PUBLISHER) {
                keep = Math.max(keep, published.publisher().keptVersions(pin));
            }
        }
        return keep;
    }

    private TakeRequest request(HandoverBatch batch) {
        TakeRequest.Builder request = batch.request(store);
        if (Reference.parse(batch.content().name()) instanceof Reference.Published) {
            published.record(batch.content().name()).ifPresent(request::setPublished);
        }
        return request.build();
    }

    /** Such a member cannot confirm a blob, but it cannot be drained either. */
    private static boolean isOfEarlierRelease(Member member) {
        return MemberVersion.of(member).isEmpty();
    }

    private List<Member> holders(BlobSummary blob) {
        return ring.holders(blob.digest()).stream()
                .map(Holders.Holder::member)
                .filter(member -> staying.contains(member.id()))
                .toList();
    }

    /** Those that hold most of the parcel come first, and then the others in the rendezvous order. */
    private List<Member> candidates(HandoverBatch batch) {
        Map<Member, Long> heldBytes = new HashMap<>();
        batch.blobs()
                .forEach(blob -> holders(blob).forEach(member -> heldBytes.merge(member, blob.sizeBytes(), Long::sum)));
        return Stream.concat(
                        heldBytes.entrySet().stream()
                                .sorted(Map.Entry.<Member, Long>comparingByValue()
                                        .reversed())
                                .map(Map.Entry::getKey),
                        ring.order(batch.blobs().getFirst().digest(), RingLimits.MEMBERS).stream())
                .filter(member -> staying.contains(member.id()))
                .distinct()
                .sorted(Comparator.comparing(Handover::isOfEarlierRelease)
                        .thenComparing(MemberVersion::isBefore03)
                        .thenComparing(member -> losesName(batch, member)))
                .limit(MEMBERS_TRIED_MAX)
                .toList();
    }

    private static boolean losesName(HandoverBatch batch, Member taker) {
        return batch.content().isHidden() && MemberVersion.isBefore05(taker);
    }

    private void deliver(HandoverBatch batch) {
        // A new checkpoint must not wait for the cache, which the next attempt covers.
        boolean isCache = !batch.isKept() && !hasOriginal(batch.content().kind(), batch.blobs());
        BooleanSupplier isWanted = () -> !isCache || !hasChanged();
        if (!isWanted.getAsBoolean()) {
            return;
        }
        TakeRequest request = request(batch);

        List<String> reasons = new ArrayList<>();
        List<Member> candidates = candidates(batch);
        // Pinned content may displace the last copies in a full store, but only if no member has space without that.
        for (boolean mayEvict : batch.isKept() ? List.of(false, true) : List.of(false)) {
            reasons.clear();
            for (Member member : candidates) {
                // Release 0.2.0 has only the operator's pin.
                boolean pin = batch.isPinned() || (batch.isKept() && MemberVersion.isBefore03(member));
                TakeRequest.Builder sent = request.toBuilder().setPin(pin).setMayEvict(mayEvict);
                if (losesName(batch, member)) {
                    sent.getContentBuilder().clearName().clearVersion().setKind(NamedContent.Kind.FILES.name());
                }
                Optional<MissedNode> missed = take(member, sent.build(), isWanted);
                if (missed.isEmpty()) {
                    delivered(batch, member);
                    return;
                }
                if (!isWanted.getAsBoolean()) {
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
            // Earlier releases take no long list, and several members may have space together.
            batch.divide().forEach(this::deliver);
        }
        if (!isDivided || batch.isKept()) {
            failed(batch.description(), batch.content().kind(), batch.blobs(), why);
        }
    }

    private Optional<MissedNode> take(Member member, TakeRequest request, BooleanSupplier isWanted) {
        return end.isExpired()
                ? Optional.of(OtherMembers.missed(member.name(), "timeout", TIMED_OUT))
                : others.take(member, end, request, this::copied, isWanted);
    }

    private synchronized void copied(long bytes) {
        progress.accept(figures.setCopiedBytes(figures.getCopiedBytes() + Math.clamp(bytes, 0, Chunk.BLOB_BYTES_MAX))
                .build());
    }

    /**
     * Once this node no longer announces a blob, others stop reading it from here, and treat their own as the last copy. A cordoned node
     * keeps serving.
     */
    private synchronized void delivered(HandoverBatch batch, Member member) {
        deliveries.add(new Taken(
                batch.description(),
                batch.content().kind(),
                batch.blobs().stream().map(BlobSummary::digest).toList(),
                member));
        for (BlobSummary blob : batch.blobs()) {
            if (takers.put(blob.digest(), member) == null) {
                figures.setSafeBytes(figures.getSafeBytes() + blob.sizeBytes());
                if (cordon.isEmpty()) {
                    ring.drop(blob.digest());
                }
            }
        }
        progress.accept(figures.build());
    }

    private void confirm(Taken delivery) {
        if (hasChanged()) {
            return;
        }
        List<BlobSummary> blobs = delivery.blobs.stream()
                .flatMap(digest -> store.summary(digest).stream())
                .toList();
        HandoverBatch.of(blobs, cordon).stream()
                .flatMap(batch ->
                        take(
                                delivery.by,
                                batch.request(store).setCheckOnly(true).build(),
                                () -> true)
                                .stream())
                .findFirst()
                .ifPresent(missed -> failed(
                        delivery.description, delivery.kind, blobs, missed.getNode() + ": " + missed.getDetail()));
    }

    private synchronized void failed(
            String description, NamedContent.Kind kind, List<BlobSummary> blobs, String reason) {
        blobs.forEach(blob -> unsaved.add(blob.digest()));
        leavesOriginal = leavesOriginal || hasOriginal(kind, blobs);
        failed(
                description,
                blobs.stream().mapToLong(BlobSummary::sizeBytes).sum(),
                end.isExpired() ? TIMED_OUT : reason);
    }

    private synchronized void failed(String description, long sizeBytes, String reason) {
        figures.setUnsavedTotal(figures.getUnsavedTotal() + 1);
        if (failures.size() < UNSAVED_NAMED_MAX) {
            failures.add(DrainEvent.Unsaved.newBuilder()
                    .setName(description)
                    .setSizeBytes(sizeBytes)
                    .setReason(reason)
                    .build());
        }
    }

    /** What could not be saved stays available to the other members for as long as this node runs. */
    private synchronized Outcome result(boolean isOutdated) {
        if (isOutdated) {
            failed("content that was added meanwhile", 0, "stop the jobs that add content, and run drain again");
        }
        unsaved.stream().flatMap(digest -> store.summary(digest).stream()).forEach(blob -> {
            if (takers.containsKey(blob.digest())) {
                figures.setSafeBytes(figures.getSafeBytes() - blob.sizeBytes());
            }
            ring.hold(blob.digest(), blob.sizeBytes());
        });
        // Blobs may have arrived or been evicted since the total was computed.
        if (unsaved.isEmpty() && !isOutdated) {
            figures.setTotalBytes(figures.getSafeBytes());
        }
        return new Outcome(
                figures.addAllUnsaved(failures).setFinal(true).build(),
                leavesOriginal || isOutdated,
                isOutdated,
                changes);
    }

    static <T> void each(List<T> items, int atOnce, Consumer<T> work) throws InterruptedException {
        Tasks.inParallel("handover", atOnce, items, item -> Executors.callable(() -> work.accept(item)))
                .forEach(Future::resultNow);
    }
}
