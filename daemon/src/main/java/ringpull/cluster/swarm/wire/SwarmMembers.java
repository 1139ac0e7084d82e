package ringpull.cluster.swarm.wire;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.Rendezvous;
import ringpull.cluster.swarm.Ranking;
import ringpull.core.blob.Digest;

/**
 * The swarm's view of the ring: the members that support swarms, by ID. Rack names are qualified with the zone, to
 * distinguish racks of the same name in different zones. The members of a zone that have no rack name count as one rack.
 */
public final class SwarmMembers implements Ranking {
    private static final long REFRESH_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Membership ring;
    private final Rendezvous rendezvous;
    private final LongSupplier nanoClock;
    private final Map<MemberId, Member> known = new ConcurrentHashMap<>();
    private volatile long refreshedAtNanos;

    SwarmMembers(Membership ring, Rendezvous rendezvous, LongSupplier nanoClock) {
        this.ring = ring;
        this.rendezvous = rendezvous;
        this.nanoClock = nanoClock;
        refreshedAtNanos = nanoClock.getAsLong() - REFRESH_NANOS;
    }

    @Override
    public List<MemberId> order(Digest digest, String rack, int limit) {
        Member self = ring.self();
        if (!rack.isEmpty() && !rack.equals(rackOf(self))) {
            return List.of(); // this node only ranks members of its own rack
        }
        if (rack.isEmpty()) {
            return ids(rendezvous.order(digest, limit));
        }
        List<Member> order = inRack(digest, rack, limit, limit);
        return ids(order.size() < limit ? inRack(digest, rack, limit, Integer.MAX_VALUE) : order);
    }

    private List<MemberId> ids(List<Member> order) {
        order.forEach(member -> known.put(member.id(), member));
        return order.stream().map(Member::id).toList();
    }

    /** Returns the first members in a digest's rendezvous order, with all members weighted equally. */
    public List<MemberId> equalsOrder(Digest digest, int limit) {
        return ids(rendezvous.orderOfEquals(digest, limit));
    }

    private List<Member> inRack(Digest digest, String rack, int limit, int among) {
        Member self = ring.self();
        return rendezvous.orderInRack(digest, self.zone(), self.rack(), among).stream()
                .filter(member -> rackOf(member).equals(rack))
                .limit(limit)
                .toList();
    }

    /** Returns whether there is another live member, eligible or not. */
    boolean hasOthers() {
        return ring.members().stream()
                .filter(state -> state.status().counts())
                .map(Membership.MemberState::member)
                .anyMatch(member -> !member.id().equals(ring.self().id()));
    }

    /** A ring in one zone needs no second level of homes. A member that is never a home may be the only one in its zone. */
    @Override
    public boolean usesRack() {
        Member self = ring.self();
        return !self.rack().isEmpty()
                || (!self.zone().isEmpty()
                        && self.weight() > 0
                        && ring.members().stream()
                                .anyMatch(state -> state.status().counts()
                                        && !state.member().zone().equals(self.zone())));
    }

    @Override
    public String rackOf(MemberId id) {
        return find(id).map(SwarmMembers::rackOf).orElse("");
    }

    private static String rackOf(Member member) {
        return member.rack().isEmpty() && !member.transports().contains(SwarmNode.ZONE_TRANSPORT)
                ? ""
                : member.zone() + "/" + member.rack();
    }

    /** Looks up a live member or this member itself. */
    public Optional<Member> find(MemberId id) {
        if (id.equals(ring.self().id())) {
            return Optional.of(ring.self());
        }
        long nowNanos = nanoClock.getAsLong();
        if (nowNanos - refreshedAtNanos > REFRESH_NANOS) {
            refreshedAtNanos = nowNanos;
            Map<MemberId, Member> live = new HashMap<>();
            ring.members().stream()
                    .filter(state -> state.status().counts())
                    .forEach(state -> live.put(state.member().id(), state.member()));
            known.putAll(live);
            known.keySet().retainAll(live.keySet());
        }
        return Optional.ofNullable(known.get(id));
    }
}
