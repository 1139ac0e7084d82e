package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import ringpull.cluster.ring.wire.RememberedMembers;
import ringpull.demo.NodeConfig;

class RejoinTest extends LocalRingFixture {
    @Test
    void aNodeRejoinsThroughKnownMembersWhileItsSeedIsAway() throws Exception {
        LocalNode seed = ring.join(ring.config("seed"));
        NodeConfig config = ring.config("restarted").joining(seed.control());
        LocalNode restarted = ring.start(config);
        ring.start(ring.config("other").joining(seed.control()));
        restarted.awaitEligible(3);
        restarted.stop();
        seed.stop();

        // It has a new port, so the other member cannot find it.
        ring.start(config).awaitEligible(2);
    }

    @Test
    void theMembersOfAnotherRingAreForgotten() throws Exception {
        List<LocalNode> nodes = ring.grow(2);
        Path file = temp.resolve("members");
        new RememberedMembers(file).save("one ring", nodes.getFirst().ring());

        assertThat(new RememberedMembers(file).read("one ring"))
                .singleElement()
                .hasToString(nodes.getLast().control());
        assertThat(new RememberedMembers(file).read("another ring")).isEmpty();
    }
}
