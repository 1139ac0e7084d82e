package ringpull.api.members;

import io.grpc.Channel;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.Membership;
import ringpull.core.config.NodeSelector;
import ringpull.v1.MissedNode;

/**
 * The nodes that a command addresses. A node that cannot be asked for its labels counts as selected, unless its last known labels do not
 * match.
 *
 * @param others the live members whose names and locations match, the suspects last
 * @param missed the nodes that match and cannot be called
 * @param left the nodes that match but have left the ring, if they do not count as missed
 */
public record Selection(
        NodeSelector selector,
        boolean includesSelf,
        List<Member> others,
        List<MissedNode> missed,
        List<String> left,
        OtherMembers members) {
    private static final String FORGET = ". If it will not return, run ringpull members --forget NODE";

    /**
     * Selects by name and location, and among absent members also by labels.
     *
     * @param reportsLeft whether members that have left count as missed, as the dead do, unless they were drained. If false,
     *     those in a host list still do
     */
    static Selection of(NodeSelector selector, Membership ring, OtherMembers members, boolean reportsLeft) {
        Optional<Map<String, String>> ownLabels = members.ownLabels();
        List<Membership.MemberState> all = ring.members();
        // A node that was installed again has a new id, and its old one is remembered for a while.
        Set<String> names = all.stream()
                .filter(state -> state.status().counts())
                .map(state -> state.member().name())
                .collect(Collectors.toSet());
        boolean includesSelf = false;
        List<Member> others = new ArrayList<>();
        List<MissedNode> missed = new ArrayList<>();
        List<String> left = new ArrayList<>();
        for (Membership.MemberState state : all.stream()
                .sorted(Comparator.comparing(Membership.MemberState::status))
                .toList()) {
            Member member = state.member();
            boolean isDead = state.status() == Membership.Status.DEAD;
            if (!selector.matches(member.name(), member.rack(), member.zone())) {
                continue;
            }
            if (member.id().equals(ring.self().id())) {
                if (selector.needsLabels() && ownLabels.isEmpty()) {
                    missed.add(OtherMembers.missed(member.name(), MissReason.FAILED, OtherMembers.LABELS_UNKNOWN));
                } else {
                    includesSelf = selector.matches(ownLabels.orElse(Map.of()));
                }
            } else if (state.status().counts()) {
                others.add(member);
            } else if (!members.isRuledOut(member, selector) && names.add(member.name())) {
                if (isDead || (reportsLeft ? !ring.hasRetired(member) : selector.listsHosts())) {
                    String unknown = selector.needsLabels()
                                    && members.knownLabels().of(member).isEmpty()
                            ? ", and its labels are unknown"
                            : "";
                    missed.add(OtherMembers.missed(
                            member.name(),
                            MissReason.UNREACHABLE,
                            (isDead ? "it is dead" : "it has left the ring")
                                    + unknown
                                    + (isDead || reportsLeft ? FORGET : "")));
                } else {
                    left.add(member.name());
                }
            }
        }
        for (String host :
                selector.hostsNotAmong(all.stream().map(state -> state.member().name()))) {
            missed.add(OtherMembers.missed(
                    host, MissReason.UNKNOWN, "it is not a member of the ring: see ringpull members"));
        }
        return new Selection(selector, includesSelf, others, missed, left, members);
    }

    /** Asks one of the {@link #others} for its labels, if the selector has any. The channel must come from {@link OtherMembers}. */
    public boolean includes(Channel member) {
        return !selector.needsLabels() || members.hasLabels(member, selector);
    }

    /** Throws if no node has turned out to be selected. */
    public void requireAny(int selectedNodes) {
        if (selectedNodes == 0) {
            throw Status.FAILED_PRECONDITION
                    .withDescription("no node matches " + selector + ": ringpull members shows names, racks and zones,"
                            + " and ringpull status shows a node's labels")
                    .asRuntimeException();
        }
    }
}
