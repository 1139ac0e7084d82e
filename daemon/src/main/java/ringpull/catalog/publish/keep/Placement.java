package ringpull.catalog.publish.keep;

import com.google.common.hash.Hashing;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;

/** Decides which members get copies, and which give up theirs. */
public final class Placement {
    /** Members that are tried in place of those that fail. */
    private static final int SPARES = 8;

    private Placement() {}

    /**
     * Chooses members for further copies, followed by some spares. Another zone comes first, and then another rack. Among equals, a
     * member that has the files is preferred, and then the first of the takers.
     */
    public static List<Member> choose(
            List<Member> takers, Collection<Member> holders, Set<MemberId> cachers, int count) {
        List<Member> placed = new ArrayList<>(holders);
        List<Member> left = new ArrayList<>(takers);
        left.removeIf(taker -> holders.stream().anyMatch(holder -> holder.id().equals(taker.id())));
        Comparator<Member> best = Comparator.comparing((Member taker) ->
                        placed.stream().anyMatch(other -> other.zone().equals(taker.zone())))
                .thenComparing(
                        taker -> placed.stream().anyMatch(other -> rack(other).equals(rack(taker))))
                .thenComparing(taker -> !cachers.contains(taker.id()));
        List<Member> chosen = new ArrayList<>();
        while (!left.isEmpty() && chosen.size() < count + SPARES) {
            chosen.add(Collections.min(left, best));
            left.remove(chosen.getLast());
            if (chosen.size() < count) {
                placed.add(chosen.getLast());
            }
        }
        return chosen;
    }

    /**
     * Whether a member may release its copy. Enough others must come before it in the name's order, so that two members never rely on
     * each other. They must also be in as many zones and racks.
     */
    static boolean isSurplus(String name, Member member, List<Member> holders, int copies) {
        List<Member> earlier = holders.stream()
                .filter(other -> order(name).compare(other, member) < 0)
                .toList();
        return earlier.size() >= copies
                && addsNothing(member, earlier, Member::zone, copies)
                && addsNothing(member, earlier, Placement::rack, copies);
    }

    private static boolean addsNothing(Member member, List<Member> others, Function<Member, ?> place, int copies) {
        List<?> places = others.stream().map(place).distinct().toList();
        return places.size() >= copies || places.contains(place.apply(member));
    }

    /** Unlike the rendezvous order, this one does not depend on what a node knows of the members. */
    static Comparator<Member> order(String name) {
        return Comparator.comparingLong((Member member) -> Hashing.farmHashFingerprint64()
                        .hashString(member.id().hex() + name, StandardCharsets.UTF_8)
                        .asLong())
                .thenComparing(Member::id);
    }

    private static List<String> rack(Member member) {
        return List.of(member.zone(), member.rack());
    }
}
