package ringpull.catalog.publish.keep;

import com.google.common.collect.Comparators;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import ringpull.catalog.publish.keep.RingPicture.Node;
import ringpull.catalog.publish.keep.RingPicture.Presence;
import ringpull.catalog.publish.record.Witnesses;
import ringpull.catalog.publish.record.Witnesses.Witness;
import ringpull.cluster.ring.Member;
import ringpull.v1.NameState.Standing;

/**
 * Chooses a name's witnesses. The list changes by one node at a time, and only when a majority has stored it. So the majorities of two
 * successive lists always have a node in common.
 */
final class WitnessChoice {
    private final Inquiry inquiry;
    private final RingPicture ring;
    private final Instant now;

    WitnessChoice(Inquiry inquiry, Instant now) {
        this.inquiry = inquiry;
        this.ring = inquiry.ring();
        this.now = now;
    }

    /** Whether this node is the one that changes the list and orders copies: the first witness that stays. Without any, each node is. */
    boolean isInCharge() {
        return inquiry.quorum().voters().stream()
                .filter(reply -> reply.standing() != Standing.UNKNOWN)
                .min(Comparator.comparing(reply -> reply.isLeaving() || !reply.isSaved()))
                .map(first -> first.member().id().equals(ring.self().id()))
                .orElse(true);
    }

    /** The first list of a name. Empty while it is in doubt, or while a member of 0.9.0 keeps its record. */
    Optional<Witnesses> first() throws InterruptedException {
        Quorum quorum = inquiry.quorum();
        if (!quorum.witnesses().isEmpty() || quorum.isRefused()) {
            return Optional.empty();
        }
        List<Witness> chosen = candidates();
        return chosen.isEmpty()
                        || !inquiry.quorum().witnesses().isEmpty()
                        || inquiry.replies().stream().anyMatch(reply -> reply.standing() == Standing.UNKNOWN)
                ? Optional.empty()
                : Optional.of(inquiry.record().witnesses().next(chosen, List.of()));
    }

    /** The next list, if the present one needs a change. The record must have been spread. */
    Optional<Witnesses> next() throws InterruptedException {
        Quorum quorum = inquiry.quorum();
        if (quorum.witnesses().isEmpty()) {
            return first();
        }
        Witnesses before = inquiry.record().witnesses();
        Optional<Witnesses> next = quorum.isAgreed() ? restore(before) : takeOver(before, quorum);
        if (next.isEmpty() && quorum.isAgreed()) {
            next = step(before, quorum);
        }
        // Asking the candidates may have brought another list.
        return next.filter(_ -> inquiry.record().witnesses().equals(before));
    }

    /** When a partition ends, the witnesses that were given up for lost return together. A node that was cut off must not displace them. */
    private Optional<Witnesses> restore(Witnesses before) {
        List<Witness> back = before.lost().stream()
                .filter(witness -> inquiry.replies().stream()
                        .anyMatch(reply -> reply.member().id().equals(witness.id())
                                && reply.record().equals(inquiry.record())))
                .toList();
        return back.isEmpty()
                ? Optional.empty()
                : Optional.of(before.next(
                        Stream.concat(back.stream(), before.members().stream())
                                .distinct()
                                .limit(Witnesses.WANTED)
                                .toList(),
                        List.of()));
    }

    private Optional<Witnesses> step(Witnesses before, Quorum quorum) throws InterruptedException {
        List<Witness> members = new ArrayList<>(before.members());
        int votes = quorum.voters().size();
        List<Witness> absent = quorum.absentees().stream()
                .filter(witness -> !quorum.absence(witness).isLive())
                .toList();
        Optional<Witness> dispensable = Stream.concat(
                        members.stream().filter(witness -> !quorum.witnesses().contains(witness)),
                        absent.stream().filter(witness -> ring.isOverdue(quorum.absence(witness))))
                .findFirst();
        List<Witness> leaving = quorum.voters().stream()
                .filter(reply -> reply.isLeaving() || !reply.isSaved())
                .flatMap(reply -> members.stream()
                        .filter(one -> one.id().equals(reply.member().id())))
                .toList();
        // A restarting witness is replaced only if one more absence would end the majority.
        boolean isAtRisk = 2 * (votes - 1) <= quorum.witnesses().size();
        int reliable = members.size() - leaving.size() - (isAtRisk ? absent.size() : 0);
        List<Witness> candidates =
                dispensable.isEmpty() && reliable < Witnesses.WANTED && members.size() < Witnesses.MAX
                        ? candidates()
                        : List.of();

        if (dispensable.isPresent()) {
            members.remove(dispensable.get());
        } else if (!candidates.isEmpty()) {
            members.add(candidates.getFirst());
        } else if (members.size() > Witnesses.WANTED && !absent.isEmpty()) {
            members.remove(absent.getFirst());
        } else if (!leaving.isEmpty() && votes > leaving.size() && 2 * (votes - 1) > members.size() - 1) {
            members.remove(leaving.getFirst());
        } else if (members.size() > Witnesses.WANTED) {
            members.removeLast();
        } else if (before.lost().isEmpty() || !quorum.lost().isEmpty()) {
            return Optional.empty();
        }
        return Optional.of(before.next(members, quorum.lost()));
    }

    /** Nodes that have waited long enough for a majority continue without it. */
    private Optional<Witnesses> takeOver(Witnesses before, Quorum quorum) throws InterruptedException {
        if (quorum.isRefused() || quorum.wouldHaveMajority(absence -> absence.wasSeen() && ring.isAwaited(absence))) {
            return Optional.empty();
        }
        List<Witness> members = Stream.concat(
                        quorum.witnesses().stream()
                                .filter(witness -> !quorum.absentees().contains(witness)),
                        candidates().stream())
                .limit(Witnesses.WANTED)
                .toList();
        List<Witness> lost = Stream.concat(
                        quorum.absentees().stream()
                                .filter(witness -> quorum.absence(witness).presence() != Presence.STOPPED),
                        quorum.lost().stream())
                .limit(Witnesses.MAX)
                .toList();
        return members.isEmpty() ? Optional.empty() : Optional.of(before.next(members, lost));
    }

    /** The best nodes that have agreed to be witnesses, and are none yet. Seeds and old nodes are the least likely to be removed. */
    private List<Witness> candidates() throws InterruptedException {
        String name = inquiry.record().name();
        Comparator<Node> best = Comparator.comparing((Node node) -> !node.isSeed())
                .thenComparing(node -> isYoungerThan(node.member(), Duration.ofDays(1)))
                .thenComparing(node -> isYoungerThan(node.member(), Duration.ofHours(1)))
                .thenComparing(Node::member, Placement.order(name));
        inquiry.include(ring
                .others()
                .filter(node -> node.isStaying() && isNew(node.member()))
                .collect(Comparators.least(Witnesses.WANTED, best))
                .stream()
                .map(Node::member)
                .toList());
        return inquiry.replies().stream()
                .filter(reply -> reply.isStaying() && reply.isSaved() && isNew(reply.member()))
                .flatMap(reply ->
                        Stream.ofNullable(ring.nodes().get(reply.member().id())))
                .collect(Comparators.least(Witnesses.WANTED, best))
                .stream()
                .map(node -> Witness.of(node.member()))
                .toList();
    }

    /** A member with weight 0 must not be trusted with answers. Only this node knows whether it is the whole ring. */
    private boolean isNew(Member member) {
        return !inquiry.record().witnesses().contains(member.id()) && (member.weight() > 0 || ring.isAlone());
    }

    private boolean isYoungerThan(Member member, Duration age) {
        return member.epoch() > now.minus(age).toEpochMilli();
    }
}
