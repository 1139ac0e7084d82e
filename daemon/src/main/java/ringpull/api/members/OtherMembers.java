package ringpull.api.members;

import io.grpc.Channel;
import io.grpc.Deadline;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.wire.MemberCalls;
import ringpull.core.config.NodeSelector;
import ringpull.core.limits.Periodic;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.text.SafeText;
import ringpull.v1.LabelsRequest;
import ringpull.v1.MemberAdminGrpc;
import ringpull.v1.MissedNode;
import ringpull.v1.TakeProgress;
import ringpull.v1.TakeRequest;

/** Sends a command to other members, and reports those that did not carry it out. */
public final class OtherMembers {
    /** Limit for the connections of one command. A silent member occupies one until its timeout. */
    public static final int CALLS_AT_ONCE = 128;

    public static final String GONE = "it has died or left the ring";
    public static final String LABELS_UNKNOWN = "it has not read the labels of its Node yet: see ringpull status there";

    private static final int DETAIL_CHARS_MAX = 300;
    private static final long JOIN_POLL_MILLIS = 100;

    private final Membership ring;
    private final MemberCalls connections;
    private final Timeouts timeouts;
    private final Supplier<Optional<Map<String, String>>> labels;
    private final Supplier<Optional<String>> notJoined;
    private final boolean isCertified;
    private final KnownLabels known = new KnownLabels();
    private volatile Periodic.Task catchUp = () -> {};

    /**
     * @param labels of this node; empty while they are unknown
     * @param notJoined why this node may not know all members; empty if it does
     * @param isCertified whether the ring has a secret or certificates
     */
    public OtherMembers(
            Membership ring,
            MemberCalls connections,
            Timeouts timeouts,
            Supplier<Optional<Map<String, String>>> labels,
            Supplier<Optional<String>> notJoined,
            boolean isCertified) {
        this.notJoined = notJoined;
        this.ring = ring;
        this.connections = connections;
        this.timeouts = timeouts;
        this.labels = labels;
        this.isCertified = isCertified;
    }

    /** Sets what a command runs first, to learn of absent members. */
    public void beforeSelecting(Periodic.Task task) {
        catchUp = task;
    }

    /** Throws unless members can tell who sends a command. */
    public void requireCertificates() {
        if (!isCertified) {
            throw Status.FAILED_PRECONDITION
                    .withDescription("commands for other nodes need a ring with a secret or certificates: set [peer]"
                            + " secret_file, or run the command on each node")
                    .asRuntimeException();
        }
    }

    /**
     * Calls the live members, and returns those that were missed, by name.
     *
     * @param reportsLeft whether members that have left count as missed, as the dead do
     * @param call gets a channel whose calls have a deadline
     * @param replies receives each reply, from one thread at a time
     */
    public <T> List<MissedNode> ask(boolean reportsLeft, Function<Channel, T> call, BiConsumer<Member, T> replies)
            throws InterruptedException {
        catchUp.run();
        return ask(Selection.of(NodeSelector.ALL, ring, this, reportsLeft), call, replies);
    }

    public String ownName() {
        return ring.self().name();
    }

    public Optional<Map<String, String>> ownLabels() {
        return labels.get();
    }

    public KnownLabels knownLabels() {
        return known;
    }

    /** Whether the member's last known labels do not match. False if they are unknown. */
    boolean isRuledOut(Member member, NodeSelector selector) {
        return known.of(member).filter(last -> !selector.matches(last)).isPresent();
    }

    /** Asks a member for its labels. A failure is thrown only if the member might match. */
    boolean hasLabels(Channel channel, NodeSelector selector) {
        Member member = MemberChannel.memberOf(channel);
        boolean isRuledOut = isRuledOut(member, selector);
        try {
            Map<String, String> current = MemberAdminGrpc.newBlockingStub(channel)
                    .withDeadline(after(timeouts.of(isRuledOut ? Wait.LABELS_CALL : Wait.ADMIN_CALL)))
                    .labels(LabelsRequest.getDefaultInstance())
                    .getLabelsMap();
            known.record(member, current);
            return selector.matches(current);
        } catch (StatusRuntimeException e) {
            if (isRuledOut) {
                return false;
            }
            throw e;
        }
    }

    /**
     * Selects the nodes of a command.
     *
     * @param on a {@link NodeSelector}; empty for all nodes
     * @param removes whether the command removes something. Members that have left then count as missed
     */
    public Selection select(String on, boolean removes) throws InterruptedException {
        requireCertificates();
        awaitJoin();
        Optional<String> why = notJoined.get();
        if (why.isPresent()) {
            throw Status.FAILED_PRECONDITION
                    .withDescription("this node does not know the members of its ring yet (" + why.get()
                            + "): try again later, or on another node")
                    .asRuntimeException();
        }
        NodeSelector selector = on.isEmpty() ? NodeSelector.ALL : NodeSelector.parse(on);
        catchUp.run();
        if (removes) {
            checkExclusions(selector);
        }
        return Selection.of(selector, ring, this, removes);
    }

    /** A command may follow a restart at once, as rm does after a change of {@code [urls] private}. */
    private void awaitJoin() throws InterruptedException {
        Deadline end = after(timeouts.of(Wait.ADMIN_JOIN));
        while (notJoined.get().isPresent() && !isEligible() && !end.isExpired()) {
            Thread.sleep(JOIN_POLL_MILLIS);
        }
    }

    private boolean isEligible() {
        return ring.members().stream()
                .anyMatch(state -> state.eligible()
                        && state.member().id().equals(ring.self().id()));
    }

    /** A mistyped exclusion would select the very nodes that it should spare. */
    private void checkExclusions(NodeSelector selector) throws InterruptedException {
        Set<String> idle = selector.exclusions();
        ring.members().stream()
                .map(Membership.MemberState::member)
                .forEach(member -> idle.removeAll(NodeSelector.excluding(member.name(), member.rack(), member.zone())));
        labels.get().ifPresent(own -> idle.removeAll(NodeSelector.excluding(own)));
        if (!idle.isEmpty() && selector.needsLabels()) {
            var _ = ask(
                    false,
                    channel -> MemberAdminGrpc.newBlockingStub(channel).labels(LabelsRequest.getDefaultInstance()),
                    (member, reply) -> {
                        known.record(member, reply.getLabelsMap());
                        idle.removeAll(NodeSelector.excluding(reply.getLabelsMap()));
                    });
            ring.members().stream()
                    .flatMap(state -> known.of(state.member()).stream())
                    .forEach(last -> idle.removeAll(NodeSelector.excluding(last)));
        }
        if (!idle.isEmpty()) {
            throw Status.FAILED_PRECONDITION
                    .withDescription(idle.iterator().next() + " excludes no node, so nothing was removed: correct it,"
                            + " or leave it out")
                    .asRuntimeException();
        }
    }

    /** Calls the selected members other than this node. Throws if the selection turns out to be empty. */
    public <T> List<MissedNode> ask(Selection selection, Function<Channel, T> call, BiConsumer<Member, T> replies)
            throws InterruptedException {
        AtomicInteger answered = new AtomicInteger(selection.includesSelf() ? 1 : 0);
        List<MissedNode> missed = new ArrayList<>(selection.missed());
        missed.addAll(ask(
                selection.others(),
                Wait.ADMIN_CALLS,
                channel -> Optional.of(channel).filter(selection::includes).map(call),
                (member, reply) -> reply.ifPresent(present -> {
                    answered.incrementAndGet();
                    replies.accept(member, present);
                })));
        selection.requireAny(answered.get() + missed.size());
        return missed.stream().sorted(Comparator.comparing(MissedNode::getNode)).toList();
    }

    /** Calls these members, and returns those that were missed. */
    public <T> List<MissedNode> ask(
            List<Member> members, Wait wait, Function<Channel, T> call, BiConsumer<Member, T> replies)
            throws InterruptedException {
        Deadline end = after(timeouts.of(wait));
        Object lock = new Object();
        List<Future<Optional<MissedNode>>> outcomes = Tasks.inParallel(
                "admin",
                CALLS_AT_ONCE,
                members,
                member -> () -> call(member, end.minimum(after(timeouts.of(Wait.ADMIN_CALL))), stub -> {
                    T reply = call.apply(stub.getChannel());
                    synchronized (lock) {
                        replies.accept(member, reply);
                    }
                }));
        return outcomes.stream()
                .flatMap(outcome -> outcome.resultNow().stream())
                .toList();
    }

    public static Deadline after(Duration wait) {
        return Deadline.after(wait.toMillis(), TimeUnit.MILLISECONDS);
    }

    /** Has a member download and confirm blobs. Returns empty if it has. The call is cancelled once it is no longer wanted. */
    public Optional<MissedNode> take(
            Member member, Deadline end, TakeRequest request, LongConsumer received, BooleanSupplier isWanted) {
        Consumer<TakeProgress> progress = step -> received.accept(step.getReceivedBytes());
        return callWhileAlive(member, end, isWanted, stub -> {
            if (TakePieces.fitsOneMessage(request)) {
                stub.take(request).forEachRemaining(progress);
            } else {
                TakePieces.send(
                        MemberAdminGrpc.newBlockingV2Stub(stub.getChannel()).takeInPieces(),
                        request.toByteString(),
                        progress);
            }
        });
    }

    /** Like {@link #call}, for a deadline that is far away. The call also ends when the ring declares the member dead. */
    public Optional<MissedNode> callWhileAlive(
            Member member,
            Deadline end,
            BooleanSupplier isWanted,
            Consumer<MemberAdminGrpc.MemberAdminBlockingStub> call) {
        Future<Optional<MissedNode>> running = Tasks.start("admin-call", () -> call(member, end, call));
        try {
            do {
                Optional<Optional<MissedNode>> outcome = Tasks.within(
                        Duration.ofSeconds(1), running, e -> new IllegalStateException("calling " + member.name(), e));
                if (outcome.isPresent()) {
                    return outcome.get();
                }
                if (!isWanted.getAsBoolean()) {
                    return Optional.of(missed(member, MissReason.FAILED, "the call was cancelled"));
                }
            } while (isLive(member));
            return Optional.of(missed(member, MissReason.UNREACHABLE, GONE));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return Optional.of(missed(member, MissReason.FAILED, "the command was interrupted"));
        } finally {
            running.cancel(true);
        }
    }

    /** The member's current record. Its addresses may change in a restart. */
    public Optional<Membership.MemberState> find(Member member) {
        return ring.members().stream()
                .filter(state -> state.member().id().equals(member.id()))
                .findAny();
    }

    public boolean isLive(Member member) {
        return ring.members().stream()
                .anyMatch(
                        state -> state.status().counts() && state.member().id().equals(member.id()));
    }

    /** Calls one member. Returns empty if it has carried out the command. */
    public Optional<MissedNode> call(
            Member member, Deadline end, Consumer<MemberAdminGrpc.MemberAdminBlockingStub> call) {
        try {
            connections.withChannel(
                    member,
                    channel -> call.accept(MemberAdminGrpc.newBlockingStub(new MemberChannel(member, channel, end))));
            return Optional.empty();
        } catch (StatusRuntimeException e) {
            String why = String.valueOf(e.getStatus().getDescription());
            return Optional.of(
                    switch (e.getStatus().getCode()) {
                        case UNIMPLEMENTED ->
                            missed(
                                    member,
                                    MissReason.UNABLE,
                                    "it runs an earlier release, which does not have this command");
                        case PERMISSION_DENIED -> missed(member, MissReason.REFUSED, why);
                        case DEADLINE_EXCEEDED ->
                            missed(
                                    member,
                                    MissReason.UNREACHABLE,
                                    "it did not answer in time, and may still carry out the command");
                        case UNAVAILABLE ->
                            missed(member, MissReason.UNREACHABLE, "no connection to its control port: " + why);
                        default -> missed(member, MissReason.FAILED, why);
                    });
        }
    }

    private static MissedNode missed(Member member, MissReason reason, String detail) {
        return missed(member.name(), reason, detail);
    }

    public static MissedNode missed(String node, MissReason reason, String detail) {
        return MissedNode.newBuilder()
                .setNode(node)
                .setReason(reason.toString())
                .setDetail(SafeText.shorten(detail, DETAIL_CHARS_MAX, ""))
                .build();
    }
}
