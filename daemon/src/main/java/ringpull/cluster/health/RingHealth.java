package ringpull.cluster.health;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.blame.Standing;
import ringpull.cluster.ring.Holders;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.Membership.MemberState;
import ringpull.cluster.ring.Restriction;
import ringpull.core.text.HostList;
import ringpull.core.text.ProblemType;

/** A snapshot of what this node knows about every member's health. It uses no network, and none of its texts names content. */
public final class RingHealth {
    private static final int ACCUSER_CHARS_MAX = 120;
    private static final Finding DEAD = new Finding("dead", true, "the node is dead", "");
    private static final Finding SUSPECT = new Finding("suspect", true, "the node has stopped answering", "");
    private static final Finding QUARANTINED =
            new Finding("quarantined", true, "the node signed a false statement, and is quarantined", "");

    private final Holders holders;
    private final List<MemberState> members;
    private final Map<MemberId, String> names = new HashMap<>();
    private final Map<MemberId, List<Finding>> announced = new HashMap<>();
    private final Map<MemberId, List<Finding>> observed = new HashMap<>();

    public RingHealth(Membership membership, Holders holders, Reputation reputation) {
        this.holders = holders;
        members = membership.members();
        members.forEach(state -> names.put(state.member().id(), state.member().name()));
        for (ProblemType type : ProblemType.values()) {
            holders.announcing(HealthMarkers.of(type)).forEach(id -> add(announced, id, Finding.of(type, "")));
        }
        holders.announcing(HealthMarkers.ANY_PROBLEM).stream()
                .filter(id -> !announced.containsKey(id))
                .forEach(id -> add(announced, id, Finding.of(ProblemType.OTHER, "")));
        for (Note note : Note.values()) {
            holders.announcing(HealthMarkers.of(note)).forEach(id -> add(observed, id, Finding.of(note, "")));
        }
        holders.with(Restriction.PRESSURE).forEach(id -> add(observed, id, Finding.of(Note.PRESSURE, "")));
        reputation.standings().stream()
                .filter(standing -> standing.kind() == Standing.Kind.QUARANTINED)
                .forEach(standing -> add(observed, standing.member(), QUARANTINED));
        members.forEach(state -> findSlow(state.member().id()));
    }

    private void findSlow(MemberId member) {
        List<String> accusers = holders.announcing(HealthMarkers.slow(member)).stream()
                .map(names::get)
                .filter(Objects::nonNull)
                .toList();
        if (!accusers.isEmpty()) {
            add(
                    observed,
                    member,
                    Finding.of(Note.SLOW, "found slow by " + HostList.compress(accusers, ACCUSER_CHARS_MAX)));
        }
    }

    private static void add(Map<MemberId, List<Finding>> findings, MemberId member, Finding finding) {
        findings.computeIfAbsent(member, _ -> new ArrayList<>()).add(finding);
    }

    public List<MemberState> members() {
        return members;
    }

    /** Returns all findings of a member. One that has left has none. */
    public List<Finding> of(MemberState state) {
        if (!state.status().counts()) {
            return state.status() == Membership.Status.DEAD ? List.of(DEAD) : List.of();
        }
        Member member = state.member();
        List<Finding> all = new ArrayList<>(announced.getOrDefault(member.id(), List.of()));
        if (!state.problem().isEmpty()) {
            Finding seen = Finding.of(state.problemType(), state.problem());
            all.removeIf(finding -> finding.id().equals(seen.id()));
            all.add(seen);
        }
        if (state.status() == Membership.Status.SUSPECT) {
            all.add(SUSPECT);
        }
        all.addAll(besideOwnProblems(member));
        if (!holders.receivesInventoryOf(member)) {
            all.add(Finding.of(Note.NOT_ANNOUNCED, ""));
        }
        return all;
    }

    /** Returns the findings that the member's own list of problems does not have. */
    public List<Finding> besideOwnProblems(Member member) {
        return observed.getOrDefault(member.id(), List.of());
    }

    public FindingGroups groups() {
        FindingGroups groups = new FindingGroups();
        members.forEach(state -> groups.add(state.member().name(), of(state)));
        return groups;
    }
}
