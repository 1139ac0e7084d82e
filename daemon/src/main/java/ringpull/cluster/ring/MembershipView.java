package ringpull.cluster.ring;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import ringpull.core.text.Problem;

/** Builds snapshots of the membership list for readers outside the state machine. */
final class MembershipView {
    private final Peers peers;
    private final MemberTable table;
    private final Time time;

    MembershipView(Peers peers, Time time) {
        this.peers = peers;
        this.time = time;
        table = peers.table();
    }

    /** Thread-safe. */
    List<Membership.MemberState> all() {
        List<Membership.MemberState> states = new ArrayList<>();
        states.add(state(peers.selfOrdinal(), peers.self().member()));
        for (int member = 0; member < table.capacity(); member++) {
            Member known = member == peers.selfOrdinal() ? null : table.memberOrNull(member);
            if (known != null) {
                states.add(state(member, known));
            }
        }
        return List.copyOf(states);
    }

    private Membership.MemberState state(int member, Member known) {
        boolean isOwn = member == peers.selfOrdinal();
        Inventory inventory = table.inventoryOrNull(member);
        List<Member> accusers = new ArrayList<>();
        for (int accuser : peers.suspicions().accusers(member)) {
            Member accusing = table.memberOrNull(accuser);
            if (accusing != null) {
                accusers.add(accusing);
            }
        }
        Problem problem = peers.known().problem(member);
        return new Membership.MemberState(
                known,
                isOwn ? peers.self().status() : table.status(member),
                problem.type(),
                problem.text(),
                inventory == null ? 0 : inventory.blobCount(),
                isOwn ? Duration.ZERO : Duration.ofNanos(Math.max(0, time.nowNanos() - table.heardAtNanos(member))),
                table.countsAndIsEligible(member),
                isOwn ? peers.health().score() : table.health(member),
                accusers);
    }
}
