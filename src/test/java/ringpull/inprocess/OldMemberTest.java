package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.wire.ControlPort;
import ringpull.cluster.ring.wire.FixedBlobs;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.config.TestConfig;
import ringpull.core.limits.Timeouts;
import ringpull.transport.Await;

/** The refusal of a member before the oldest supported release, as a whole daemon shows it. */
class OldMemberTest extends LocalRingFixture {
    @Test
    void statusNamesTheRefusedMember() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        try (ControlPort port =
                ControlPort.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), Optional.empty())) {
            Member old = new Member(
                    new MemberId("0123456789abcdef0123456789abcdef"),
                    1,
                    "old",
                    List.of("127.0.0.1"),
                    port.address().getPort(),
                    9,
                    "",
                    "",
                    List.of("tcp", "v=0.8.0"));
            try (RingNode _ = FixedBlobs.start(
                    port, old, TestConfig.ring(LocalRing.CLUSTER, node.control()), Map.of(), Timeouts.STRETCHED)) {
                Await.until("the problem", () -> node.run("status").out().contains("refuses old"));

                assertThat(node.ringpull("members", "--json").json().findValuesAsText("name"))
                        .containsExactly(node.name());
            }
        }
    }
}
