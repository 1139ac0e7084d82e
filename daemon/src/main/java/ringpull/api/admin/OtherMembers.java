package ringpull.api.admin;

import io.grpc.Channel;
import io.grpc.Deadline;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Function;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.v1.MemberAdminGrpc;
import ringpull.v1.MissedNode;

/** Sends a command to every other member, and reports those that did not carry it out. */
public final class OtherMembers {
    private static final int CALLS_AT_ONCE = 16;
    private static final int REPLY_BYTES_MAX = 8 << 20;
    private static final int DETAIL_CHARS_MAX = 300;
    private static final long MEMBER_SECONDS = 30;

    /** Less than the command line waits for the daemon. */
    private static final long ALL_SECONDS = 100;

    private final RingNode ring;
    private final boolean isCertified;

    /** @param isCertified whether the ring has a secret or certificates */
    public OtherMembers(RingNode ring, boolean isCertified) {
        this.ring = ring;
        this.isCertified = isCertified;
    }

    /** Throws unless members can tell who sends a command. */
    void requireCertificates() {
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
     * @param replies receives each reply, from one thread at a time
     */
    <T> List<MissedNode> ask(
            boolean reportsLeft,
            Function<MemberAdminGrpc.MemberAdminBlockingStub, T> call,
            BiConsumer<Member, T> replies)
            throws InterruptedException {
        List<MissedNode> missed = Collections.synchronizedList(new ArrayList<>());
        Deadline end = Deadline.after(ALL_SECONDS, TimeUnit.SECONDS);
        List<Callable<Boolean>> calls = new ArrayList<>();
        for (Membership.MemberState state : ring.members()) {
            Member member = state.member();
            if (member.id().equals(ring.self().id())) {
                continue;
            }
            if (state.status().counts()) {
                calls.add(() -> ask(member, end, call, replies).map(missed::add).isEmpty());
            } else if (state.status() == Membership.Status.DEAD || reportsLeft) {
                missed.add(missed(
                        member,
                        "unreachable",
                        state.status() == Membership.Status.DEAD ? "it is dead" : "it has left the ring"));
            }
        }
        try (ExecutorService threads = Executors.newFixedThreadPool(
                CALLS_AT_ONCE, Thread.ofVirtual().name("admin-", 0).factory())) {
            threads.invokeAll(calls).forEach(Future::resultNow);
        }
        return missed.stream().sorted(Comparator.comparing(MissedNode::getNode)).toList();
    }

    private <T> Optional<MissedNode> ask(
            Member member,
            Deadline end,
            Function<MemberAdminGrpc.MemberAdminBlockingStub, T> call,
            BiConsumer<Member, T> replies) {
        Channel channel = ring.channel(member);
        try {
            T reply = call.apply(MemberAdminGrpc.newBlockingStub(channel)
                    .withMaxInboundMessageSize(REPLY_BYTES_MAX)
                    .withDeadline(end.minimum(Deadline.after(MEMBER_SECONDS, TimeUnit.SECONDS))));
            synchronized (end) {
                replies.accept(member, reply);
            }
            return Optional.empty();
        } catch (StatusRuntimeException e) {
            String why = String.valueOf(e.getStatus().getDescription());
            return Optional.of(
                    switch (e.getStatus().getCode()) {
                        case UNIMPLEMENTED ->
                            missed(member, "unable", "it runs an earlier release, which does not have this command");
                        case PERMISSION_DENIED -> missed(member, "refused", why);
                        case DEADLINE_EXCEEDED ->
                            missed(
                                    member,
                                    "unreachable",
                                    "it did not answer in time, and may still carry out the command");
                        case UNAVAILABLE -> {
                            ring.discard(channel);
                            yield missed(member, "unreachable", "no connection to its control port: " + why);
                        }
                        default -> missed(member, "failed", why);
                    });
        }
    }

    private static MissedNode missed(Member member, String reason, String detail) {
        return MissedNode.newBuilder()
                .setNode(member.name())
                .setReason(reason)
                .setDetail(detail.substring(0, Math.min(detail.length(), DETAIL_CHARS_MAX)))
                .build();
    }
}
