package ringpull.catalog.publish.keep;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.catalog.publish.keep.RingPicture.Absence;
import ringpull.catalog.publish.keep.RingPicture.Presence;
import ringpull.catalog.publish.record.NameRecord;
import ringpull.catalog.publish.record.Witnesses.Witness;
import ringpull.cluster.ring.MemberId;

/**
 * Counts the replies of a name's witnesses. More than half of them store each confirmed publication, so more than half of them cannot
 * all have missed it. A name without witnesses needs the reply of any other member.
 */
public final class Quorum {
    private static final int NAMED_MAX = 5;

    private final RingPicture ring;
    private final NameRecord record;
    private final Map<MemberId, NameReply> replies;

    /** Without those that are gone. */
    private final List<Witness> witnesses;

    /**
     * Why there may be a newer version.
     *
     * @param isRefused false if the node answers nevertheless, because it has kept running while the others went
     */
    public record Doubt(boolean isRefused, String why) {}

    Quorum(RingPicture ring, NameRecord record, Map<MemberId, NameReply> replies) {
        this.ring = ring;
        this.record = record;
        this.replies = replies;
        witnesses = record.witnesses().members().stream()
                .filter(witness -> !ring.absence(witness).isGone())
                .toList();
    }

    public Optional<Doubt> doubt() {
        if (witnesses.isEmpty()) {
            return doubtWithoutWitnesses();
        }
        long votes = voters().size();
        long stopped = count(absence -> absence.presence() == Presence.STOPPED);
        if (2 * votes > witnesses.size() - stopped) {
            List<Witness> lost = lost();
            return lost.isEmpty() ? Optional.empty() : Optional.of(new Doubt(false, silent(lost.stream())));
        }
        // The survivor of two does not wait, because it could never have a majority.
        boolean isWaiting = witnesses.size() > 2
                && wouldHaveMajority(absence -> absence.presence() == Presence.VANISHED && ring.isAwaited(absence));
        boolean hasKeptRunning = wouldHaveMajority(Absence::wasSeen);
        return Optional.of(new Doubt(isWaiting || !hasKeptRunning, silent(absentees().stream())));
    }

    private Optional<Doubt> doubtWithoutWitnesses() {
        List<RingPicture.Node> others =
                ring.others().filter(node -> !node.absence().isGone()).toList();
        if (replies.size() > 1 || isWholeRing()) {
            return Optional.empty();
        }
        boolean hasKeptRunning = !others.isEmpty()
                && others.stream().allMatch(node -> node.absence().wasSeen())
                && (others.size() == 1 || others.stream().noneMatch(node -> ring.isAwaited(node.absence())));
        return Optional.of(new Doubt(!hasKeptRunning, "no other node has answered: see ringpull members"));
    }

    private boolean isWholeRing() {
        return ring.others()
                        .allMatch(node ->
                                node.absence().isGone() || node.absence().presence() == Presence.STOPPED)
                && (!ring.isSeeking() || ring.others().findAny().isPresent());
    }

    public boolean isRefused() {
        return doubt().filter(Doubt::isRefused).isPresent();
    }

    /** Whether every lookup that finds a majority finds this record too. */
    boolean isStored() {
        if (witnesses.isEmpty()) {
            return replies.values().stream().filter(this::hasStored).count() > 1 || isWholeRing();
        }
        return suffice(voters().stream().filter(this::hasStored).count());
    }

    /** The same, but a witness counts even if its disk has failed. Such witnesses could otherwise never be replaced. */
    boolean isAgreed() {
        return suffice(
                voters().stream().filter(reply -> reply.record().equals(record)).count());
    }

    /** Half suffices if the other half has stopped, because that will be in doubt after its restart. */
    private boolean suffice(long count) {
        return 2 * count > witnesses.size()
                || (2 * count == witnesses.size() && count == count(absence -> absence.presence() == Presence.STOPPED));
    }

    /** Whether the return of these absent witnesses would give a majority. */
    boolean wouldHaveMajority(Predicate<Absence> returns) {
        return 2 * (voters().size() + count(returns)) > witnesses.size();
    }

    /** Why other nodes may not find this record. A single node that is cut off from several confirms nothing. */
    Optional<String> unconfirmed() {
        return !isStored()
                ? Optional.of(whyNotStored())
                : Optional.of("no other node has recorded it").filter(_ -> replies.size() == 1 && lost().size() > 1);
    }

    private String whyNotStored() {
        String names = names(witnesses.stream().filter(witness -> {
            NameReply reply = replies.get(witness.id());
            return reply == null || !hasStored(reply);
        }));
        return witnesses.isEmpty()
                ? "no other node has recorded it"
                : "half or more of the nodes that keep its record have not stored it (" + names + ")";
    }

    private boolean hasStored(NameReply reply) {
        return reply.isSaved() && reply.record().equals(record);
    }

    List<Witness> witnesses() {
        return witnesses;
    }

    /** The witnesses that have replied with a record. One that has lost its record knows nothing. */
    List<NameReply> voters() {
        return witnesses.stream()
                .flatMap(witness -> Stream.ofNullable(replies.get(witness.id())))
                .filter(reply -> reply.record().isKnown())
                .toList();
    }

    /** The other witnesses. */
    List<Witness> absentees() {
        List<MemberId> voters =
                voters().stream().map(reply -> reply.member().id()).toList();
        return witnesses.stream()
                .filter(witness -> !voters.contains(witness.id()))
                .toList();
    }

    /** A node that has joined since relies on one that has seen the witness go. */
    Absence absence(Witness witness) {
        Absence own = ring.absence(witness);
        return own.presence() != Presence.UNSEEN
                ? own
                : replies.values().stream()
                        .flatMap(reply -> Stream.ofNullable(reply.sightings().get(witness.id())))
                        .reduce((one, other) -> one.lasted().compareTo(other.lasted()) < 0 ? one : other)
                        .orElse(own);
    }

    /** The replaced witnesses that may still be cut off. The ring remembers an absent node for a day. */
    List<Witness> lost() {
        List<Witness> lost = record.witnesses().lost();
        return lost.stream().anyMatch(witness -> replies.containsKey(witness.id()))
                ? List.of()
                : lost.stream()
                        .filter(witness -> ring.nodes().containsKey(witness.id())
                                && !ring.absence(witness).isGone())
                        .toList();
    }

    private long count(Predicate<Absence> matches) {
        return absentees().stream().map(this::absence).filter(matches).count();
    }

    private static String silent(Stream<Witness> some) {
        return "nodes that keep its record have not answered (" + names(some)
                + "): start them, or run ringpull members --forget for those that will not return";
    }

    private static String names(Stream<Witness> some) {
        return some.map(Witness::name).sorted().limit(NAMED_MAX).collect(Collectors.joining(", "));
    }
}
