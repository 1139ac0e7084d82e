package ringpull.api.control;

import java.util.List;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.Membership.MemberState;
import ringpull.core.text.Problem;

/** The problems that the ring knows of its live members, such as a closed port or a seed that does not answer. */
public final class MemberProblems {
    private MemberProblems() {}

    public static List<Problem> of(Membership membership) {
        return membership.members().stream()
                .filter(state -> !state.problem().isEmpty() && state.status().counts())
                .map(state -> new Problem(
                        state.problemType(), state.member().name(), name(state, membership) + ": " + state.problem()))
                .toList();
    }

    private static String name(MemberState state, Membership membership) {
        return state.member().id().equals(membership.self().id())
                ? "this node"
                : state.member().name();
    }
}
