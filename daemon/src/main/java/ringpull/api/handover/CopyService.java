package ringpull.api.handover;

import io.grpc.StatusRuntimeException;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import ringpull.api.members.MissReason;
import ringpull.api.members.OtherMembers;
import ringpull.catalog.publish.PublishedNames;
import ringpull.catalog.publish.VersionCopier;
import ringpull.catalog.publish.keep.NameSite.Copied;
import ringpull.catalog.publish.keep.NameSite.CopyOrder;
import ringpull.catalog.publish.keep.NameSite.Purpose;
import ringpull.catalog.publish.keep.Placement;
import ringpull.catalog.publish.record.NameRecord;
import ringpull.catalog.publish.record.RecordCodec;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Restriction;
import ringpull.cluster.ring.RingLimits;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.cluster.rpc.Answers;
import ringpull.cluster.rpc.CallFailures;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Wait;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.StoreFull;
import ringpull.v1.CopyReply;
import ringpull.v1.CopyRequest;
import ringpull.v1.CopyingGrpc;
import ringpull.v1.MissedNode;
import ringpull.v1.TakeRequest;

/** Has members download and pin the files of {@code ringpull add --copies}, and the versions of published names. */
public final class CopyService extends CopyingGrpc.CopyingImplBase implements VersionCopier {
    /** A demanded copy otherwise ends only if its download fails, or the member dies. */
    private static final Duration TIMEOUT = Duration.ofDays(1);

    private final FileBlobStore store;
    private final RingNode ring;
    private final OtherMembers others;
    private final Intake intake;
    private final Supplier<PublishedNames> published;
    private final Answers answers = new Answers();

    public CopyService(
            FileBlobStore store,
            RingNode ring,
            OtherMembers others,
            Intake intake,
            Supplier<PublishedNames> published) {
        this.store = store;
        this.ring = ring;
        this.others = others;
        this.intake = intake;
        this.published = published;
    }

    @Override
    public void copy(CopyRequest request, StreamObserver<CopyReply> caller) {
        answers.stream(caller, _ -> copy(request));
    }

    private CopyReply copy(CopyRequest request) throws IOException, InterruptedException {
        checkCopies(request.getName(), request.getCopies());
        if (request.getRoot().isEmpty()) {
            return CopyReply.getDefaultInstance();
        }
        NamedContent content = published.get().publisher().content(request.getName(), Digest.parse(request.getRoot()));
        int count = request.getCopies() - 1;
        Copied copied = deliver(
                HandoverBatch.of(content, store, true, 0)
                        .request(store)
                        .setMayEvict(true)
                        .build(),
                Placement.choose(takers(request.getName()), List.of(ring.self()), Set.of(), count),
                count);
        if (copied.failure().isPresent()) {
            throw Answers.refusal(copied.failure().get());
        }
        return CopyReply.newBuilder()
                .addNodes(ring.self().name())
                .addAllNodes(copied.holders())
                .build();
    }

    @Override
    public void checkCopies(String name, int copies) {
        if (copies < 1 || copies > NameRecord.COPIES_MAX) {
            throw new IllegalArgumentException("--copies must be between 1 and " + NameRecord.COPIES_MAX);
        }
        if (copies > 1) {
            others.requireCertificates();
        }
        long able = takers(name).stream().filter(member -> !isSelf(member)).count();
        if (able < copies - 1) {
            throw Answers.refusal("--copies " + copies + " needs " + (copies - 1) + " other nodes, and " + able
                    + " can take a copy: see ringpull members. Nodes that are drained or paused do not count");
        }
    }

    /** The order depends on the name, so that its versions go to the same members. */
    @Override
    public List<Member> takers(String name) {
        Set<MemberId> staying = new HashSet<>(Handover.staying(ring));
        staying.removeAll(ring.with(Restriction.PAUSED));
        if (!ring.has(Restriction.CORDONED) && !ring.has(Restriction.PAUSED)) {
            staying.add(ring.self().id());
        }
        return ring.order(Digest.of(name.getBytes(StandardCharsets.UTF_8)), RingLimits.MEMBERS).stream()
                .filter(member -> staying.contains(member.id()))
                .toList();
    }

    @Override
    public Copied copy(NamedContent content, CopyOrder order, List<Member> takers, int count)
            throws InterruptedException {
        TakeRequest.Builder take = HandoverBatch.of(content, store, order.isPinned(), order.keep())
                .request(store)
                .setMayEvict(order.purpose() == Purpose.DEMANDED)
                .setReplacesCache(true)
                .addAllDeltas(order.deltas())
                .setIsDefaultCopy(order.purpose() == Purpose.DEFAULT);
        // The taker gets the blobs that this node lacks from other members.
        for (int i = 0; i < content.parts().size(); i++) {
            if (store.names().isMissing(content.parts().get(i))) {
                take.addBlobsBuilder().setPart(i);
            }
        }
        published.get().record(order.name()).map(RecordCodec::encode).ifPresent(take::setPublished);
        return deliver(take.build(), takers, count);
    }

    /** The members download at the same time, so about one copy leaves this node. */
    private Copied deliver(TakeRequest request, List<Member> takers, int count) throws InterruptedException {
        Queue<Member> untried = new ConcurrentLinkedQueue<>(takers);
        List<String> holders = new CopyOnWriteArrayList<>();
        List<MissedNode> missed = new CopyOnWriteArrayList<>();
        Handover.each(Collections.nCopies(count, request), NameRecord.COPIES_MAX, _ -> {
            for (Member member = untried.poll(); member != null; member = untried.poll()) {
                AtomicLong advancedAt = new AtomicLong(System.nanoTime());
                BooleanSupplier isWanted = () -> request.getMayEvict()
                        || System.nanoTime() - advancedAt.get()
                                < ring.timeouts().nanos(Wait.COPY_STALL);
                Optional<MissedNode> failure = isSelf(member)
                        ? takeHere(request)
                        : others.take(
                                member,
                                OtherMembers.after(TIMEOUT),
                                request,
                                _ -> advancedAt.set(System.nanoTime()),
                                isWanted);
                if (failure.isEmpty()) {
                    holders.add(member.name());
                    return;
                }
                if (!isWanted.getAsBoolean()) {
                    missed.add(OtherMembers.missed(member.name(), MissReason.TIMEOUT, "its download has stalled"));
                    return;
                }
                missed.add(failure.get());
            }
        });
        String why = missed.isEmpty()
                ? "no other node can take a copy: see ringpull members"
                : "only " + holders.size() + " of " + count + " other nodes have taken a copy: "
                        + missed.stream()
                                .limit(3)
                                .map(node -> node.getNode() + ": " + node.getDetail())
                                .collect(Collectors.joining("; "));
        return new Copied(
                holders.stream().sorted().toList(),
                missed.stream().map(MissedNode::getNode).toList(),
                Optional.of(why).filter(_ -> holders.size() < count));
    }

    private boolean isSelf(Member member) {
        return member.id().equals(ring.self().id());
    }

    private Optional<MissedNode> takeHere(TakeRequest request) {
        Exception failure;
        try {
            intake.take(request, "this node", _ -> {});
            return Optional.empty();
        } catch (IOException | StoreFull | StatusRuntimeException e) {
            failure = e;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            failure = e;
        }
        String why = String.valueOf(CallFailures.ADMIN.of(failure).getStatus().getDescription());
        return Optional.of(OtherMembers.missed(ring.self().name(), MissReason.FAILED, why));
    }
}
