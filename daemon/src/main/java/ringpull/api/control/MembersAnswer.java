package ringpull.api.control;

import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import ringpull.api.admin.BlobCounts;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.health.Finding;
import ringpull.cluster.health.FindingGroups;
import ringpull.cluster.health.RingHealth;
import ringpull.cluster.ring.Holders;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.MemberVersion;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.Membership.MemberState;
import ringpull.cluster.ring.Restriction;
import ringpull.v1.CheckPortsReply;
import ringpull.v1.MembersReply;

/** Lists the members as this node sees them: itself first, then by name. */
final class MembersAnswer {
    static final int MEMBERS_MAX = 16_384;
    private static final int ADDRESSES_MAX = 16;

    private MembersAnswer() {}

    static CheckPortsReply ports(Membership membership) throws InterruptedException {
        CheckPortsReply.Builder reply = CheckPortsReply.newBuilder();
        membership.checkPorts().ifPresent(reply::setProblem);
        return reply.build();
    }

    static MembersReply of(Membership membership, Holders holders, Reputation reputation, long ownBlobs) {
        Set<MemberId> paused = holders.with(Restriction.PAUSED);
        Set<MemberId> pressed = holders.with(Restriction.PRESSURE);
        Set<MemberId> cordoned = holders.with(Restriction.CORDONED);
        MemberId self = membership.self().id();
        RingHealth health = new RingHealth(membership, holders, reputation);
        BlobCounts blobs = new BlobCounts(holders, self, ownBlobs);
        List<MemberState> members = health.members();
        Comparator<MemberState> order = Comparator.comparing(
                        (MemberState state) -> !state.member().id().equals(self))
                .thenComparing(state -> state.member().name())
                .thenComparing(state -> state.member().id());
        MembersReply.Builder reply = MembersReply.newBuilder().setTotal(members.size());
        members.stream().sorted(order).limit(MEMBERS_MAX).forEach(state -> {
            Member member = state.member();
            MembersReply.Entry.Builder entry = MembersReply.Entry.newBuilder();
            reputation
                    .standing(member.id())
                    .ifPresent(
                            sentence -> entry.setStanding(sentence.kind().name().toLowerCase(Locale.ROOT))
                                    .setStandingReason(sentence.reason())
                                    .setStandingUntilMs(sentence.untilMillis()));
            if (paused.contains(member.id())) {
                entry.setRestraint(Restriction.PAUSED.label());
            } else if (cordoned.contains(member.id())) {
                entry.setRestraint(Restriction.CORDONED.label());
            } else if (pressed.contains(member.id())) {
                entry.setRestraint(Restriction.PRESSURE.label());
            }
            reply.addMembers(entry.setName(member.name())
                    .setId(member.id().hex())
                    .setState(state.status().name().toLowerCase(Locale.ROOT))
                    .setRack(member.rack())
                    .setZone(member.zone())
                    .addAllAddresses(
                            member.addresses().stream().limit(ADDRESSES_MAX).toList())
                    .setControlPort(member.controlPort())
                    .setDataPort(member.dataPort())
                    .setBlobs(blobs.of(state))
                    .addAllProblems(ids(health.of(state), true))
                    .addAllNotes(ids(health.of(state), false))
                    .setLastHeardAgeMs(state.lastHeard().toMillis())
                    .setProblem(state.problem())
                    .setHealth(state.health())
                    .setEligible(state.eligible())
                    .setEpoch(member.epoch())
                    .addAllTransports(MemberVersion.otherEntries(member))
                    .setVersion(MemberVersion.of(member))
                    .addAllAccusers(state.accusers().stream().map(Member::name).toList())
                    .setSelf(member.id().equals(self)));
        });
        FindingGroups groups = health.groups();
        return reply.addAllProblems(groups.problems())
                .addAllNotes(groups.notes())
                .build();
    }

    private static List<String> ids(List<Finding> findings, boolean areProblems) {
        return findings.stream()
                .filter(finding -> finding.isProblem() == areProblems)
                .map(Finding::id)
                .toList();
    }
}
