package ringpull.api.admin;

import com.google.common.collect.Sets;
import io.grpc.Status;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.api.members.OtherMembers;
import ringpull.catalog.publish.Withdrawals;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.wire.Roster;
import ringpull.cluster.rpc.Answers;
import ringpull.core.limits.Periodic;
import ringpull.core.limits.Wait;
import ringpull.core.text.HostList;
import ringpull.v1.ForgetReply;
import ringpull.v1.MemberAdminGrpc;
import ringpull.v1.MissedNode;
import ringpull.v1.RosterEntries;

/**
 * Keeps the members' {@link Roster rosters} equal. The end of a drain and {@code members --forget} are sent to all members. A node also
 * compares with a few others after its start, and once a minute while any node is absent or has been drained. Thread-safe.
 */
public final class RosterExchange implements AutoCloseable {
    private static final Duration PERIOD = Duration.ofSeconds(10);
    private static final Duration JOIN_POLL = Duration.ofSeconds(1);
    private static final int ROUNDS_PER_COMPARISON = 6;
    private static final int PARTNERS = 3;

    private final Roster roster;
    private final OtherMembers others;
    private final boolean isCertified;
    private final Periodic thread = Periodic.virtual("roster");
    private volatile BooleanSupplier isRetired = () -> false;
    private volatile boolean hasCompared;
    private long rounds;

    /** @param isCertified whether the ring has a secret or certificates. If not, each node keeps its roster to itself */
    public RosterExchange(Roster roster, OtherMembers others, boolean isCertified) {
        this.roster = roster;
        this.others = others;
        this.isCertified = isCertified;
    }

    /** @param retired whether this node has finished a drain */
    public void start(BooleanSupplier retired) {
        isRetired = retired;
        others.beforeSelecting(this::catchUp);
        thread.startNow(PERIOD, this::round);
    }

    private void round() throws InterruptedException {
        while (!roster.hasJoined()) {
            thread.pause(JOIN_POLL);
        }
        announce();
        catchUp();
        if (++rounds % ROUNDS_PER_COMPARISON == 0 && roster.shared().getEntriesCount() > 0) {
            compare(1);
        }
    }

    private void catchUp() throws InterruptedException {
        if (!hasCompared) {
            compare(PARTNERS);
        }
    }

    private void compare(int partners) throws InterruptedException {
        List<Member> alive = members(Membership.Status.ALIVE::equals).collect(Collectors.toCollection(ArrayList::new));
        Collections.shuffle(alive);
        // Nodes that start together can tell each other nothing.
        if (!hasCompared) {
            long ownStart = roster.self().epoch();
            alive.sort(Comparator.comparing(
                    member -> member.epoch() > ownStart - PERIOD.toMillis() * ROUNDS_PER_COMPARISON));
        }
        var _ = exchange(roster.shared(), alive.stream().limit(partners).toList(), Wait.LABELS_CALL);
    }

    /** Tells all members if this node has finished a drain, or has resumed. */
    synchronized void announce() throws InterruptedException {
        Optional<RosterEntries> notice = roster.setRetired(isRetired.getAsBoolean());
        if (notice.isPresent()) {
            var _ = exchange(notice.get(), members(Membership.Status::counts).toList(), Wait.LABELS_CALL);
        }
    }

    ForgetReply forget(String hostList, Withdrawals published) throws IOException, InterruptedException {
        Set<String> names = new TreeSet<>(HostList.expand(hostList));
        if (!roster.hasJoined()) {
            throw Answers.refusal(
                    "this node does not know the members of its ring yet: try again later, or on another node");
        }
        catchUp();
        Set<String> witnesses = published.witnesses(names);
        List<String> refused = roster.forget(Sets.difference(names, witnesses));
        List<String> live = roster.members().stream()
                .map(state -> state.member().name())
                .filter(refused::contains)
                .toList();
        if (!live.isEmpty()) {
            throw Answers.refusal("nothing was forgotten, because the ring still has " + HostList.compress(live)
                    + ": stop the daemon there, and wait until ringpull members shows it as dead or left");
        }
        if (!refused.isEmpty()) {
            throw Status.NOT_FOUND
                    .withDescription("nothing was forgotten, because this node does not know "
                            + HostList.compress(refused) + ": see ringpull members")
                    .asRuntimeException();
        }
        roster.save();
        published.forget(witnesses);
        return ForgetReply.newBuilder()
                .addAllForgotten(names)
                .addAllMissed(exchange(
                        roster.shared(), members(Membership.Status::counts).toList(), Wait.ADMIN_CALLS))
                .build();
    }

    /** Answers another member. */
    RosterEntries answer(RosterEntries theirs) {
        roster.merge(theirs);
        if (theirs.getIsNotice()) {
            return RosterEntries.getDefaultInstance();
        }
        if (theirs.getEntriesCount() > 0) {
            roster.trySave();
        }
        return roster.shared();
    }

    private Stream<Member> members(Predicate<Membership.Status> selects) {
        return roster.members().stream()
                .filter(state -> selects.test(state.status()))
                .map(Membership.MemberState::member)
                .filter(member -> !member.id().equals(roster.self().id()));
    }

    private List<MissedNode> exchange(RosterEntries own, List<Member> members, Wait wait) throws InterruptedException {
        if (!isCertified || members.isEmpty()) {
            return List.of();
        }

        return others.ask(
                members,
                wait,
                channel -> MemberAdminGrpc.newBlockingStub(channel).shareRoster(own),
                (_, theirs) -> {
                    try {
                        roster.merge(theirs);
                        if (!own.getIsNotice()) {
                            hasCompared = true;
                        }
                    } catch (IllegalArgumentException e) {
                        throw Status.INTERNAL
                                .withDescription("its answer is malformed: " + e.getMessage())
                                .asRuntimeException();
                    }
                });
    }

    @Override
    public void close() {
        thread.close();
    }
}
