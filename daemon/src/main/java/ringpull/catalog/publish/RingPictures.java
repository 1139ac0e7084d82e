package ringpull.catalog.publish;

import com.google.common.collect.Comparators;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import ringpull.catalog.publish.keep.RingPicture;
import ringpull.catalog.publish.keep.RingPicture.Absence;
import ringpull.catalog.publish.keep.RingPicture.Presence;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Membership.MemberState;
import ringpull.cluster.ring.Membership.Status;
import ringpull.cluster.ring.Restriction;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.cluster.ring.wire.Roster;
import ringpull.core.limits.Wait;

/** Combines what gossip has shown this process with what the roster remembers. Created when the daemon starts. Thread-safe. */
public final class RingPictures {
    private static final Duration SHARED_PER_MEMBER = Duration.ofNanos(200_000);

    private final RingNode ring;
    private final Roster roster;
    private final Supplier<List<String>> seeds;
    private final boolean allowsCopies;
    private final long startNanos = System.nanoTime();
    private volatile @Nullable RingPicture last;

    /** @param seeds as the configuration has them */
    public RingPictures(RingNode ring, Roster roster, Supplier<List<String>> seeds, boolean allowsCopies) {
        this.ring = ring;
        this.roster = roster;
        this.seeds = seeds;
        this.allowsCopies = allowsCopies;
    }

    boolean hasJoined() {
        return roster.hasJoined();
    }

    RingPicture take() {
        Duration uptime = Duration.ofNanos(System.nanoTime() - startNanos);
        RingPicture picture = last;
        // Taking a picture costs time for each member, so those of a large ring are shared for a moment.
        if (picture == null
                || uptime.minus(picture.uptime())
                                .compareTo(SHARED_PER_MEMBER.multipliedBy(
                                        picture.nodes().size()))
                        > 0) {
            picture = take(uptime);
            last = picture;
        }
        return picture;
    }

    private RingPicture take(Duration uptime) {
        List<MemberState> seen = ring.members();
        Set<MemberId> cordoned = ring.with(Restriction.CORDONED);
        Set<String> liveNames = seen.stream()
                .filter(state -> state.status().counts())
                .map(state -> state.member().name())
                .collect(Collectors.toSet());
        Set<String> hosts = seeds.get().stream()
                .map(seed -> seed.replaceFirst("^\\[(.*)].*|^([^:]*):\\d+$", "$1$2"))
                .collect(Collectors.toSet());
        Map<MemberId, RingPicture.Node> nodes = new HashMap<>();
        for (MemberState state : roster.unseen(seen)) {
            // The roster may have been saved long before this node stopped.
            Absence absence = new Absence(
                    roster.isGone(state) ? Presence.GONE : Presence.UNSEEN, Comparators.min(state.lastHeard(), uptime));
            nodes.put(state.member().id(), new RingPicture.Node(state.member(), absence, false, false));
        }
        for (MemberState state : seen) {
            Member member = state.member();
            Presence presence = roster.isGone(state) || liveNames.contains(member.name())
                    ? Presence.GONE
                    : state.status() == Status.LEFT ? Presence.STOPPED : Presence.VANISHED;
            nodes.put(
                    member.id(),
                    new RingPicture.Node(
                            member,
                            state.status().counts()
                                            || member.id().equals(ring.self().id())
                                    ? Absence.NONE
                                    : new Absence(presence, state.lastHeard()),
                            state.eligible() && !cordoned.contains(member.id()),
                            hosts.contains(member.name())
                                    || member.addresses().stream().anyMatch(hosts::contains)));
        }
        return new RingPicture(
                ring.self(), nodes, uptime, ring.timeouts().of(Wait.NAME_ABSENCE), ring.isSeeking(), allowsCopies);
    }
}
