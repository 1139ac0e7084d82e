package ringpull.catalog.publish.keep;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import ringpull.catalog.publish.record.NameRecord;
import ringpull.catalog.publish.record.Witnesses.Witness;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;

/**
 * The members as one node sees them at one moment.
 *
 * @param nodes all that it remembers, including itself
 * @param uptime how long this process has run
 * @param patience how long an absent node is expected back
 * @param isSeeking whether it is alone, and still expects to find members through a seed
 * @param allowsCopies whether members may ask each other to take copies
 */
public record RingPicture(
        Member self,
        Map<MemberId, Node> nodes,
        Duration uptime,
        Duration patience,
        boolean isSeeking,
        boolean allowsCopies) {
    public enum Presence {
        LIVE,
        /** This process has seen it stop cleanly. */
        STOPPED,
        /** This process has lost contact with it. */
        VANISHED,
        /** It has been absent since before this process started. */
        UNSEEN,
        /** It was drained, forgotten or installed again, and is not expected back. */
        GONE
    }

    /** @param lasted zero for a live member */
    public record Absence(Presence presence, Duration lasted) {
        public static final Absence NONE = new Absence(Presence.LIVE, Duration.ZERO);

        boolean wasSeen() {
            return presence == Presence.STOPPED || presence == Presence.VANISHED;
        }

        boolean isGone() {
            return presence == Presence.GONE;
        }

        boolean isLive() {
            return presence == Presence.LIVE;
        }
    }

    /** @param isStaying whether it is live and takes work: it has joined, and is neither drained nor cordoned */
    public record Node(Member member, Absence absence, boolean isStaying, boolean isSeed) {}

    Stream<Node> others() {
        return nodes.values().stream().filter(node -> !node.member.id().equals(self.id()));
    }

    Optional<Member> live(MemberId id) {
        return Optional.ofNullable(nodes.get(id))
                .filter(node -> node.absence.isLive())
                .map(Node::member);
    }

    /** Prefers a live node. */
    Optional<Node> named(String name) {
        return nodes.values().stream()
                .filter(node -> node.member.name().equals(name))
                .reduce((one, other) -> other.absence.isLive() || one.absence.isGone() ? other : one);
    }

    Absence absence(Witness witness) {
        Node node = nodes.get(witness.id());
        if (node != null) {
            return node.absence;
        }
        return new Absence(named(witness.name()).isPresent() ? Presence.GONE : Presence.UNSEEN, uptime);
    }

    /** Whether a node has been absent for so long that it is no longer waited for. */
    boolean isOverdue(Absence absence) {
        return !absence.isLive() && absence.lasted.compareTo(patience) >= 0;
    }

    /** Whether a node may be restarting. */
    boolean isAwaited(Absence absence) {
        return !absence.isLive() && !absence.isGone() && !isOverdue(absence);
    }

    /** Whether no other node is live or expected back. */
    public boolean isAlone() {
        return others().allMatch(node -> node.absence.isGone());
    }

    /** Whether two nodes can have copies, at least when the absent ones are back. */
    boolean canHaveSecondCopy() {
        return allowsCopies
                && nodes.values().stream()
                                .filter(node -> node.member.weight() > 0)
                                .filter(node -> node.absence.isLive() ? node.isStaying : !node.absence.isGone())
                                .count()
                        > 1;
    }

    /** For {@link NameReply#sightings}. A witness that is gone counts as stopped, because a new member may never have heard of it. */
    public Map<MemberId, Absence> sightings(NameRecord record) {
        Map<MemberId, Absence> seen = new HashMap<>();
        record.witnesses().members().forEach(witness -> seen.put(witness.id(), absence(witness)));
        seen.replaceAll((_, absence) -> absence.isGone() ? new Absence(Presence.STOPPED, absence.lasted) : absence);
        seen.values().removeIf(absence -> !absence.wasSeen());
        return seen;
    }
}
