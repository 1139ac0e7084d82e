package ringpull.cluster.swarm;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.cluster.swarm.TestRing.member;

import java.util.Random;
import org.junit.jupiter.api.Test;
import ringpull.cluster.ring.MemberId;
import ringpull.core.limits.Timeouts;

class MeshTest {
    private final TestRing ring = new TestRing(1);
    private final Mesh mesh = new Mesh(new SwarmContext(ring.self, ring, new Random(1), Timeouts.STANDARD), "a/own", 1);
    private int members;

    private MemberId memberOf(String rack) {
        MemberId id = member(++members);
        ring.rack(rack, id);
        return id;
    }

    @Test
    void neighboursInOneRackDoNotExcludeOtherZones() {
        for (int i = 0; i < 20; i++) {
            mesh.add(memberOf("a/near"));
        }

        assertThat(mesh.makeRoomFor(memberOf("a/near"))).isFalse();
        assertThat(mesh.makeRoomFor(memberOf("b/far"))).isTrue();
    }

    @Test
    void amongManyRacksOnlyThoseOfTheOwnZoneAreAdded() {
        for (int i = 0; i < 20; i++) {
            mesh.add(memberOf("b/" + i));
        }

        assertThat(mesh.makeRoomFor(memberOf("b/far"))).isFalse();
        assertThat(mesh.makeRoomFor(memberOf("a/near"))).isTrue();
    }
}
