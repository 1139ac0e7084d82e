package ringpull.api.members;

import com.google.common.collect.Comparators;
import com.google.common.collect.Lists;
import io.grpc.Channel;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import ringpull.cluster.ring.Keepers;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.RingLimits;
import ringpull.core.limits.Periodic;
import ringpull.core.limits.Wait;
import ringpull.v1.MemberAdminGrpc;
import ringpull.v1.MemberLabels;
import ringpull.v1.ShareLabelsRequest;

/**
 * Spreads the {@link KnownLabels}. A node sends each entry once to its partners: its successor in the order of ids, so that every member
 * is reached, and two others, so that few rounds are needed. A ring without changes sends nothing.
 */
public final class LabelGossip implements AutoCloseable {
    private static final Duration PERIOD = Duration.ofSeconds(1);
    private static final int SHORTCUTS = 2;
    private static final int ROUNDS_PER_CLEANUP = 600;
    private static final int ENTRIES_PER_CALL = RingLimits.MESSAGE_BYTES / KnownLabels.ENTRY_BYTES_MAX / 2;

    private final Membership ring;
    private final OtherMembers others;
    private final KnownLabels known;
    private final Periodic thread = Periodic.virtual("label-gossip");

    /** The entries that each partner has confirmed. A partner that has restarted is another key. */
    private final Map<Member, Set<MemberLabels>> sent = new ConcurrentHashMap<>();

    private long rounds;

    LabelGossip(Membership ring, OtherMembers others) {
        this.ring = ring;
        this.others = others;
        this.known = others.knownLabels();
    }

    public static LabelGossip start(Membership ring, OtherMembers others) {
        LabelGossip gossip = new LabelGossip(ring, others);
        gossip.thread.start(PERIOD, gossip::round);
        return gossip;
    }

    void round() throws InterruptedException {
        Member self = ring.self();
        others.ownLabels().ifPresent(labels -> known.record(self, labels));
        List<Membership.MemberState> all = ring.members();
        if (++rounds % ROUNDS_PER_CLEANUP == 0) {
            known.retain(all.stream().map(state -> state.member().id()).collect(Collectors.toSet()));
        }
        List<Member> following = all.stream()
                .filter(state -> state.status() == Membership.Status.ALIVE)
                .map(Membership.MemberState::member)
                .filter(member -> !member.id().equals(self.id()))
                .sorted(Comparator.comparing((Member member) -> member.id().compareTo(self.id()) < 0)
                        .thenComparing(Member::id))
                .toList();
        share(
                partners(following),
                all.stream()
                        .flatMap(state -> known.entry(state.member()).stream())
                        .collect(Collectors.toSet()));
    }

    private Set<Member> partners(List<Member> following) {
        int own = ring.self().id().hashCode();
        Comparator<Member> scattered = Comparator.comparingLong(
                member -> Keepers.score(own, member.id().hashCode()));
        Set<Member> partners =
                new HashSet<>(following.stream().skip(1).collect(Comparators.least(SHORTCUTS, scattered)));
        following.stream().findFirst().ifPresent(partners::add);
        return partners;
    }

    /** A call that fails is repeated in the next round. */
    private void share(Set<Member> partners, Set<MemberLabels> entries) throws InterruptedException {
        sent.keySet().retainAll(partners);
        List<Member> behind = partners.stream()
                .filter(partner -> !sent.getOrDefault(partner, Set.of()).containsAll(entries))
                .toList();
        if (!behind.isEmpty()) {
            var _ = others.ask(behind, Wait.LABELS_CALL, channel -> send(channel, entries), sent::put);
        }
    }

    private Set<MemberLabels> send(Channel partner, Set<MemberLabels> entries) {
        Set<MemberLabels> confirmed = sent.getOrDefault(MemberChannel.memberOf(partner), Set.of());
        List<MemberLabels> news =
                entries.stream().filter(entry -> !confirmed.contains(entry)).toList();
        for (List<MemberLabels> some : Lists.partition(news, ENTRIES_PER_CALL)) {
            var _ = MemberAdminGrpc.newBlockingStub(partner)
                    .shareLabels(
                            ShareLabelsRequest.newBuilder().addAllEntries(some).build());
        }
        return entries;
    }

    @Override
    public void close() {
        thread.close();
    }
}
