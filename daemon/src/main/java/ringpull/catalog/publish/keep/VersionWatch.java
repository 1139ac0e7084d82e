package ringpull.catalog.publish.keep;

import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import ringpull.catalog.publish.keep.RingPicture.Absence;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.Digest;

/** Remembers the holders of one kept version from one census to the next, to tell a restart from a loss. Times are uptimes. */
final class VersionWatch {
    /** The share of the patience for which announcements are awaited, if no node is absent. */
    private static final int SETTLING_DIVISOR = 10;

    private final Digest root;

    /** The names of the holders, and while copies are missing, also those of the silent ones. */
    private final Set<String> holders = new HashSet<>();

    /** The names of the nodes that are awaited while copies are missing. One may be a holder that no census has counted. */
    private Set<String> absentees = Set.of();

    private boolean hasAbsenteeGone;

    private Optional<Duration> shortSince = Optional.empty();
    private Optional<Duration> surplusSince = Optional.empty();
    private boolean hasHolderLeft;

    VersionWatch(Digest root) {
        this.root = root;
    }

    Set<String> holders() {
        return holders;
    }

    /** Takes note of a census. Returns whether a missing copy must be replaced now. */
    boolean isRepairDue(Inquiry census, int wanted) {
        RingPicture ring = census.ring();
        List<Member> copies = census.copies(root);
        Set<String> replied =
                census.replies().stream().map(reply -> reply.member().name()).collect(Collectors.toSet());
        boolean isShort = copies.size() < wanted;
        holders.removeIf(name -> !isShort || replied.contains(name));
        boolean isGone = holders.removeIf(name -> absence(ring, name).isGone());
        List<Absence> silent = holders.stream().map(name -> absence(ring, name)).toList();
        copies.forEach(member -> holders.add(member.name()));
        hasHolderLeft =
                isShort && (hasHolderLeft || isGone || census.holders(root).size() > copies.size());
        shortSince = isShort ? shortSince.or(() -> Optional.of(ring.uptime())) : Optional.empty();
        hasAbsenteeGone = isShort
                && (hasAbsenteeGone
                        || absentees.stream()
                                .anyMatch(name -> absence(ring, name).isGone()));
        absentees = ring.others()
                .filter(node -> isShort && ring.isAwaited(node.absence()))
                .map(node -> node.member().name())
                .collect(Collectors.toSet());
        if (!isShort) {
            return false;
        }
        if (!silent.isEmpty()) {
            return hasLasted(shortSince, ring, ring.patience())
                    && silent.stream().noneMatch(ring::isAwaited);
        }
        boolean hasHeardAll = census.hasAllReplies() && absentees.isEmpty();
        return hasHolderLeft
                || (hasHeardAll && hasAbsenteeGone)
                || hasLasted(
                        shortSince, ring, hasHeardAll ? ring.patience().dividedBy(SETTLING_DIVISOR) : ring.patience());
    }

    private static Absence absence(RingPicture ring, String name) {
        return ring.named(name)
                .map(RingPicture.Node::absence)
                .orElse(new Absence(RingPicture.Presence.GONE, Duration.ZERO));
    }

    /** Takes note of whether this node's copy is one too many. Returns whether it has been for long enough to release it. */
    boolean isReleaseDue(RingPicture ring, boolean isSurplus) {
        surplusSince = isSurplus ? surplusSince.or(() -> Optional.of(ring.uptime())) : Optional.empty();
        return hasLasted(surplusSince, ring, ring.patience());
    }

    boolean isSettled() {
        return shortSince.isEmpty() && surplusSince.isEmpty();
    }

    private static boolean hasLasted(Optional<Duration> since, RingPicture ring, Duration length) {
        return since.filter(start -> ring.uptime().minus(start).compareTo(length) >= 0)
                .isPresent();
    }
}
