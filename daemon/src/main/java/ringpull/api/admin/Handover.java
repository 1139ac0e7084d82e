package ringpull.api.admin;

import io.grpc.Deadline;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.catalog.name.Holdings;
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

    private final RingNode ring;
    private final OtherMembers others;
    private final Names names;
    private final PublishedNames published;
    private final RecordTransfer records;
    private final Deadline end;
    private final String cordon;
    private final Consumer<DrainEvent> progress;
    private final Set<MemberId> staying;

    /** This and the following fields are guarded by the monitor. */
    private final DrainEvent.Builder figures = DrainEvent.newBuilder();

    private final Set<Digest> safe = new HashSet<>();
    private final List<Taken> taken = new ArrayList<>();
    private final List<Failure> failures = new ArrayList<>();

    private record Taken(HandoverBatch batch, Member by) {}

    private record Failure(HandoverBatch batch, String reason) {}

    /**
     * @param cordon the id of this node's cordon, or empty for a drain
     * @param progress is called from one thread at a time
     */
    Handover(
            RingNode ring,
            OtherMembers others,
            Names names,
            PublishedNames published,
            RecordTransfer records,
            String cordon,
            Duration timeout,
            Consumer<DrainEvent> progress) {
        this.ring = ring;
        this.others = others;
        this.names = names;
        this.published = published;
        this.records = records;
        this.end = OtherMembers.after(timeout);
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
    DrainEvent run(Holdings holdings, Predicate<StoredBlob> isWorthSaving) throws IOException, InterruptedException {
        List<HandoverBatch> batches = plan(holdings, isWorthSaving);
        synchronized (this) {
            figures.setTotalBytes(batches.stream()
                    .flatMap(batch -> batch.blobs().stream())
                    .collect(Collectors.toMap(StoredBlob::digest, StoredBlob::sizeBytes, Math::max))
                    .values()
                    .stream()
                    .mapToLong(Long::longValue)
                    .sum());
            progress.accept(figures.build());
        }
        each(batches, BATCHES_AT_ONCE, this::deliver);
        each(delivered(), BATCHES_AT_ONCE, this::confirm); // a later parcel may have displaced an earlier one
        Map<Digest, Member> takers = new HashMap<>();
        delivered().forEach(delivery -> delivery.batch.blobs().forEach(blob -> takers.put(blob.digest(), delivery.by)));
        new RecordHandover(ring, others, records, end)
                .run(takers, isWorthSaving)
                .ifPresent(why -> failed("the records by which other nodes find models and URLs", why));
        for (String name : published.handOver(() -> !end.isExpired())) {
            failed("the record of " + name, "no other node has confirmed it: see ringpull members");
        }
        return result();
    }

    /** Pinned names come first, then names with a last copy, each as a whole. The other blobs go to a member that already has them. */
    private List<HandoverBatch> plan(Holdings holdings, Predicate<StoredBlob> isWorthSaving) throws IOException {
        List<HandoverBatch> batches = new ArrayList<>();
        Map<Digest, StoredBlob> rest = new LinkedHashMap<>();
        for (Holdings.Entry entry : holdings.entries()) {
            List<StoredBlob> blobs =
                    entry.blobs().stream().filter(isWorthSaving).toList();
            for (HandoverBatch batch : batches(entry, blobs)) {
                if (!blobs.isEmpty()
                        && (batch.isKept()
                                || blobs.stream().anyMatch(blob -> holders(blob).isEmpty()))) {
                    batches.addAll(divided(batch));
                }
            }
            blobs.forEach(blob -> rest.put(blob.digest(), blob));
        }
        batches.sort(Comparator.comparing(batch -> !batch.isKept()));
        // Small blobs without a name are cached answers, which go with their records.
        holdings.unnamed().stream()
                .filter(isWorthSaving)
                .filter(blob -> blob.sizeBytes() > HomeAnswers.SMALL_BYTES)
                .forEach(blob -> rest.put(blob.digest(), blob));
        batches.forEach(batch -> batch.blobs().forEach(blob -> rest.remove(blob.digest())));
        Map<MemberId, List<StoredBlob>> byHolder = new HashMap<>();
        for (StoredBlob blob : rest.values()) {
            List<Member> holders = holders(blob);
            if (holders.isEmpty()) {
                batches.addAll(HandoverBatch.of(List.of(blob), cordon));
            } else if (holders.stream().noneMatch(Handover::isOfEarlierRelease)) {
                byHolder.computeIfAbsent(
                                Collections.min(holders, Comparator.comparing(Member::id))
                                        .id(),
                                _ -> new ArrayList<>())
                        .add(blob);
            }
        }
        byHolder.values().forEach(blobs -> batches.addAll(HandoverBatch.of(blobs, cordon)));
        return batches;
    }

    /** A pin that this node took over in another member's cordon still belongs to that cordon, as long as that member is in the ring. */
    private List<HandoverBatch> batches(Holdings.Entry entry, List<StoredBlob> blobs) throws IOException {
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
        TakeRequest.Builder request = batch.request(names);
        if (Reference.parse(batch.content().name()) instanceof Reference.Published) {
            published.record(batch.content().name()).ifPresent(request::setPublished);
        }
        return request.build();
    }

    /** The blobs of a name that does not fit into a message go without it. Its pin is kept in the plan, to be reported as not saved. */
    private List<HandoverBatch> divided(HandoverBatch batch) {
        if (fits(request(batch))) {
            return List.of(batch);
        }
        return Stream.concat(
                        HandoverBatch.of(batch.blobs(), cordon).stream(),
                        Stream.of(batch).filter(HandoverBatch::isKept))
                .toList();
    }

    private static boolean fits(TakeRequest request) {
        return request.getSerializedSize() < RingLimits.MESSAGE_BYTES - 1_024;
    }

    /** Such a member cannot confirm a blob, but it cannot be drained either. */
    private static boolean isOfEarlierRelease(Member member) {
        return MemberVersion.of(member).isEmpty();
    }

    private List<Member> holders(StoredBlob blob) {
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
                .sorted(Comparator.comparing(Handover::isOfEarlierRelease).thenComparing(MemberVersion::isBefore03))
                .limit(MEMBERS_TRIED_MAX)
                .toList();
    }

    private void deliver(HandoverBatch batch) {
        TakeRequest request = request(batch);
        if (!fits(request)) {
            failed(batch, "it has too many files for its pin to be handed over: pin it on another node");
            return;
        }
        List<String> reasons = new ArrayList<>();
        List<Member> candidates = candidates(batch);
        // Pinned content may displace the last copies in a full store, but only if no member has space without that.
        for (boolean mayEvict : batch.isKept() ? List.of(false, true) : List.of(false)) {
            reasons.clear();
            for (Member member : candidates) {
                // Release 0.2.0 has only the operator's pin.
                boolean pin = batch.isPinned() || (batch.isKept() && MemberVersion.isBefore03(member));
                Optional<MissedNode> missed = take(
                        member,
                        request.toBuilder().setPin(pin).setMayEvict(mayEvict).build());
                if (missed.isEmpty()) {
                    delivered(batch, member);
                    return;
                }
                reasons.add(missed.get().getNode() + ": " + missed.get().getDetail());
            }
        }
        String why = reasons.isEmpty()
                ? "no other node is available"
                : reasons.stream().limit(2).collect(Collectors.joining("; "));
        failed(batch, end.isExpired() ? "the timeout has passed: run drain again, or raise --timeout" : why);
    }

    private Optional<MissedNode> take(Member member, TakeRequest request) {
        return others.take(member, end, request, this::copied);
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
        taken.add(new Taken(batch, member));
        for (StoredBlob blob : batch.blobs()) {
            if (safe.add(blob.digest())) {
                figures.setSafeBytes(figures.getSafeBytes() + blob.sizeBytes());
                if (cordon.isEmpty()) {
                    ring.drop(blob.digest());
                }
            }
        }
        progress.accept(figures.build());
    }

    private synchronized List<Taken> delivered() {
        return List.copyOf(taken);
    }

    private void confirm(Taken delivery) {
        HandoverBatch batch = delivery.batch;
        if (!batch.isKept() && !end.isExpired()) {
            take(delivery.by, batch.request(names).setCheckOnly(true).build())
                    .filter(_ -> !end.isExpired())
                    .ifPresent(missed -> failed(batch, missed.getNode() + ": " + missed.getDetail()));
        }
    }

    private synchronized void failed(HandoverBatch batch, String reason) {
        failures.add(new Failure(batch, reason));
    }

    private synchronized void failed(String record, String reason) {
        failed(
                new HandoverBatch(
                        new NamedContent(record, NamedContent.Kind.FILES, "", List.of(), Instant.EPOCH),
                        List.of(),
                        false,
                        0,
                        cordon),
                reason);
    }

    /** What could not be saved stays available to the other members for as long as this node runs. */
    private synchronized DrainEvent result() {
        for (Failure failure : failures) {
            for (StoredBlob blob : failure.batch.blobs()) {
                if (safe.remove(blob.digest())) {
                    figures.setSafeBytes(figures.getSafeBytes() - blob.sizeBytes());
                }
                names.stored(new NamedContent.Part(blob.digest(), 0, "", ""))
                        .ifPresent(still -> ring.hold(still.digest(), still.sizeBytes()));
            }
            if (figures.getUnsavedCount() < UNSAVED_NAMED_MAX) {
                figures.addUnsaved(DrainEvent.Unsaved.newBuilder()
                        .setName(failure.batch.description())
                        .setSizeBytes(failure.batch.sizeBytes())
                        .setReason(failure.reason));
            }
        }
        return figures.setUnsavedTotal(failures.size()).setFinal(true).build();
    }

    static <T> void each(List<T> items, int atOnce, Consumer<T> work) throws InterruptedException {
        Tasks.inParallel("handover", atOnce, items, item -> Executors.callable(() -> work.accept(item)))
                .forEach(Future::resultNow);
    }
}
