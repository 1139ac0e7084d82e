package ringpull.cluster.ring;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.function.Predicate;
import java.util.function.ToIntFunction;
import ringpull.core.blob.Digest;

/** Computes the {@link Rendezvous} order from the member table. */
final class RendezvousOrder implements Rendezvous {
    private static final double UNIT = 0x1p-53;
    private static final Comparator<Ranked> LAST_FIRST = Comparator.comparingDouble(Ranked::score)
            .thenComparing(ranked -> ranked.member().id(), Comparator.reverseOrder());

    private final MemberTable table;

    RendezvousOrder(MemberTable table) {
        this.table = table;
    }

    private record Ranked(Member member, double score) {}

    @Override
    public List<Member> order(Digest digest, int limit) {
        return order(digest, limit, member -> true);
    }

    @Override
    public List<Member> orderOfEquals(Digest digest, int limit) {
        return order(digest, limit, member -> true, member -> 1);
    }

    @Override
    public List<Member> orderInZone(Digest digest, String zone, int limit) {
        return order(digest, limit, member -> member.zone().equals(zone));
    }

    @Override
    public List<Member> orderInRack(Digest digest, String zone, String rack, int limit) {
        return order(
                digest,
                limit,
                member -> member.rack().equals(rack) && member.zone().equals(zone));
    }

    private List<Member> order(Digest digest, int limit, Predicate<Member> condition) {
        return order(digest, limit, condition, Member::weight);
    }

    private List<Member> order(Digest digest, int limit, Predicate<Member> condition, ToIntFunction<Member> weight) {
        long fingerprint = Fingerprint.of(digest);
        PriorityQueue<Ranked> first = new PriorityQueue<>(LAST_FIRST);
        int capacity = table.capacity();
        for (int ordinal = 0; ordinal < capacity && limit > 0; ordinal++) {
            Member member = table.memberOrNull(ordinal);
            if (member == null
                    || member.weight() == 0
                    || !table.countsAndIsEligible(ordinal)
                    || !condition.test(member)) {
                continue;
            }
            double score = score(fingerprint, table.fingerprint(ordinal), weight.applyAsInt(member));
            if (first.size() == limit && score <= first.element().score()) {
                continue;
            }
            first.add(new Ranked(member, score));
            if (first.size() > limit) {
                first.remove();
            }
        }
        List<Member> order = new ArrayList<>(first.size());
        while (!first.isEmpty()) {
            order.addFirst(first.remove().member());
        }
        return List.copyOf(order);
    }

    /** Returns a pseudo-random score between 0 and 1, skewed towards 1 so that shares are proportional to weights. */
    private static double score(long fingerprint, long memberFingerprint, int weight) {
        double random = (Fingerprint.mix(fingerprint ^ memberFingerprint) >>> 11) * UNIT;
        return weight == 1 ? random : Math.pow(random, 1.0 / weight);
    }
}
