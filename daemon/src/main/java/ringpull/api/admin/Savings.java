package ringpull.api.admin;

import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import ringpull.api.members.OtherMembers;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.Membership;
import ringpull.core.limits.Wait;
import ringpull.core.metrics.Traffic;
import ringpull.v1.MemberAdminGrpc;
import ringpull.v1.Saved;
import ringpull.v1.SavingsReply;
import ringpull.v1.SavingsRequest;

/** Adds up the traffic of this node and of the other members. */
public final class Savings {
    /** In a larger ring, a sample is asked. Otherwise a {@code status} on every node would connect every pair of nodes. */
    private static final int MEMBERS_MAX = 32;

    /** No member's figure counts for more, so that sums cannot overflow. */
    private static final long BYTES_MAX = 1L << 56;

    private final Traffic traffic;
    private final Membership membership;
    private final OtherMembers others;

    public Savings(Traffic traffic, Membership membership, OtherMembers others) {
        this.traffic = traffic;
        this.membership = membership;
        this.others = others;
    }

    Saved ofNode() {
        return Saved.newBuilder()
                .setDay(last(Duration.ofDays(1)))
                .setWeek(last(Duration.ofDays(7)))
                .build();
    }

    private Saved.Period.Builder last(Duration period) {
        Traffic.Totals totals = traffic.last(period);
        return Saved.Period.newBuilder().setServedBytes(totals.servedBytes()).setOriginBytes(totals.originBytes());
    }

    public SavingsReply ofRing() throws InterruptedException {
        List<Membership.MemberState> live = membership.members().stream()
                .filter(state -> state.status().counts())
                .toList();
        // IDs are random, and the same sample on each call keeps the figures steady.
        List<Member> asked = live.stream()
                .filter(state -> state.status() == Membership.Status.ALIVE)
                .map(Membership.MemberState::member)
                .filter(member -> !member.id().equals(membership.self().id()))
                .sorted(Comparator.comparing(Member::id))
                .limit(MEMBERS_MAX - 1)
                .toList();
        Saved own = ofNode();
        SavingsReply.Builder reply = SavingsReply.newBuilder()
                .setNode(own)
                .setRing(own)
                .setNodesCounted(1)
                .setNodes(live.size());
        var _ = others.ask(
                asked,
                Wait.SAVINGS,
                channel -> MemberAdminGrpc.newBlockingStub(channel).savings(SavingsRequest.getDefaultInstance()),
                (_, saved) -> {
                    add(reply.getRingBuilder().getDayBuilder(), saved.getDay());
                    add(reply.getRingBuilder().getWeekBuilder(), saved.getWeek());
                    reply.setNodesCounted(reply.getNodesCounted() + 1);
                });
        return reply.build();
    }

    private static void add(Saved.Period.Builder sum, Saved.Period more) {
        sum.setServedBytes(sum.getServedBytes() + Math.clamp(more.getServedBytes(), 0, BYTES_MAX))
                .setOriginBytes(sum.getOriginBytes() + Math.clamp(more.getOriginBytes(), 0, BYTES_MAX));
    }
}
