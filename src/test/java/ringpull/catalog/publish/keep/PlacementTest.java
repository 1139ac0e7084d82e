package ringpull.catalog.publish.keep;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;

class PlacementTest {
    private final Random random = new Random(1);

    /** @param place a letter for the zone, and one for the rack */
    private Member at(String place) {
        return new Member(
                MemberId.random(random),
                1,
                place,
                List.of("10.0.0.1"),
                1,
                2,
                place.substring(1, 2),
                place.substring(0, 1),
                List.of("tcp"));
    }

    @Test
    void copiesGoToOtherZonesThenToOtherRacksAndAmongEqualsToACache() {
        Member holder = at("a1");
        Member cached = at("a2-cached");
        List<Member> takers = List.of(holder, at("a1-other"), at("a2"), cached, at("b1"), at("b1-other"));

        assertThat(Placement.choose(takers, List.of(holder), Set.of(cached.id()), 2))
                .extracting(Member::name)
                .containsExactly("b1", "a2-cached", "a2", "a1-other", "b1-other");
    }

    @Test
    void onlyTheLastHolderInTheOrderReleasesAndNotTheOnlyOneInAnotherZone() {
        List<Member> sameRack = Stream.of("a1", "a1", "a1")
                .map(this::at)
                .sorted(Placement.order("x"))
                .toList();
        assertThat(sameRack)
                .filteredOn(one -> Placement.isSurplus("x", one, sameRack, 2))
                .containsExactly(sameRack.getLast());

        for (int i = 0; i < 20; i++) {
            List<Member> holders = List.of(at("a1"), at("a2"), at("b1"));
            assertThat(Placement.isSurplus("x", holders.getLast(), holders, 2)).isFalse();
        }
    }
}
