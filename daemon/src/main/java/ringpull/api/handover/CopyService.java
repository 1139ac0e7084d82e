package ringpull.api.handover;

import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import ringpull.api.members.OtherMembers;
import ringpull.catalog.publish.PublishedNames;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Restriction;
import ringpull.cluster.ring.RingLimits;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.cluster.rpc.Answers;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reference;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.v1.CopyReply;
import ringpull.v1.CopyRequest;
import ringpull.v1.CopyingGrpc;
import ringpull.v1.MissedNode;
import ringpull.v1.TakeRequest;

/** Has other members download and pin the files of {@code ringpull add --copies}. */
public final class CopyService extends CopyingGrpc.CopyingImplBase {
    private static final int COPIES_MAX = 32;

    /** Members that are tried in place of those that fail. */
    private static final int SPARE_MEMBERS = 8;

    /** A copy otherwise ends only if its download fails, or the member dies. */
    private static final Duration TIMEOUT = Duration.ofDays(1);

    private final FileBlobStore store;
    private final RingNode ring;
    private final OtherMembers others;
    private final Supplier<PublishedNames> published;
    private final Answers answers = new Answers();

    public CopyService(FileBlobStore store, RingNode ring, OtherMembers others, Supplier<PublishedNames> published) {
        this.store = store;
        this.ring = ring;
        this.others = others;
        this.published = published;
    }

    @Override
    public void copy(CopyRequest request, StreamObserver<CopyReply> caller) {
        answers.stream(caller, _ -> copy(request));
    }

    private CopyReply copy(CopyRequest request) throws IOException, InterruptedException {
        int wanted = request.getCopies() - 1;
        if (wanted < 0 || wanted >= COPIES_MAX) {
            throw new IllegalArgumentException("--copies must be between 1 and " + COPIES_MAX);
        }
        boolean isPublished = Reference.parse(request.getName()) instanceof Reference.Published;
        int keep = !isPublished
                ? 0
                : request.hasKeep()
                        ? request.getKeep()
                        : published.get().publisher().keptVersions(request.getName());
        if (keep <= 0 && !request.getPin()) {
            throw new IllegalArgumentException("--copies needs pinned files: pass --keep 1 or more, or --pin");
        }
        if (wanted > 0) {
            others.requireCertificates();
        }
        List<Member> candidates = candidates(request.getName());
        if (candidates.size() < wanted) {
            throw failure("--copies " + request.getCopies() + " needs " + wanted + " other nodes, and "
                    + candidates.size() + " can take a copy: see ringpull members. Nodes that are drained or paused"
                    + " do not count");
        }
        if (request.getRoot().isEmpty()) {
            return CopyReply.getDefaultInstance();
        }
        NamedContent content = published.get().publisher().content(request.getName(), Digest.parse(request.getRoot()));
        TakeRequest.Builder take = HandoverBatch.of(content, store, request.getPin(), keep)
                .request(store)
                .setMayEvict(true)
                .setIsNextVersion(keep > 0);
        if (isPublished) {
            published.get().record(request.getName()).ifPresent(take::setPublished);
        }
        return deliver(
                take.build(), wanted, candidates.subList(0, Math.min(candidates.size(), wanted + SPARE_MEMBERS)));
    }

    /** Members in other racks of this zone come first, and those in other zones last. The order depends on the name, so that its versions go to the same members. */
    private List<Member> candidates(String name) {
        Set<MemberId> staying = Handover.staying(ring);
        Set<MemberId> paused = ring.with(Restriction.PAUSED);
        return ring.order(Digest.of(name.getBytes(StandardCharsets.UTF_8)), RingLimits.MEMBERS).stream()
                .filter(member -> staying.contains(member.id()) && !paused.contains(member.id()))
                .sorted(Comparator.comparingInt(member -> Math.floorMod(1 - ring.distance(member), 3)))
                .toList();
    }

    /** The members download at the same time, so about one copy leaves this node. */
    private CopyReply deliver(TakeRequest request, int wanted, List<Member> candidates) throws InterruptedException {
        Queue<Member> untried = new ConcurrentLinkedQueue<>(candidates);
        List<String> holders = new CopyOnWriteArrayList<>();
        List<MissedNode> missed = new CopyOnWriteArrayList<>();
        Handover.each(Collections.nCopies(wanted, request), COPIES_MAX, _ -> {
            for (Member member = untried.poll(); member != null; member = untried.poll()) {
                Optional<MissedNode> failure =
                        others.take(member, OtherMembers.after(TIMEOUT), request, _ -> {}, () -> true);
                if (failure.isEmpty()) {
                    holders.add(member.name());
                    return;
                }
                missed.add(failure.get());
            }
        });
        if (holders.size() < wanted) {
            throw failure("only " + holders.size() + " of " + wanted + " other nodes have taken a copy: "
                    + missed.stream()
                            .limit(3)
                            .map(node -> node.getNode() + ": " + node.getDetail())
                            .collect(Collectors.joining("; ")));
        }
        List<String> nodes = new ArrayList<>(holders.stream().sorted().toList());
        nodes.addFirst(ring.self().name());
        return CopyReply.newBuilder().addAllNodes(nodes).build();
    }

    private static StatusRuntimeException failure(String why) {
        return Status.FAILED_PRECONDITION.withDescription(why).asRuntimeException();
    }
}
