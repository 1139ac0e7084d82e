package ringpull.fetch.download;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;
import ringpull.cluster.ring.Member;
import ringpull.fetch.Fetch;
import ringpull.fetch.FetchFixture;
import ringpull.fetch.TestHolders;
import ringpull.transport.memory.MemoryTransport;

/** Holders in this rack are asked first, and those elsewhere when they fail. */
class FarHoldersTest extends FetchFixture {
    private static final int FAR = 4;

    private void holders() throws Exception {
        for (int near = 1; near < FAR; near++) {
            neighbour(near, content);
        }
        Member far = TestHolders.member(FAR);
        neighbour(
                new Member(
                        far.id(),
                        far.epoch(),
                        far.name(),
                        far.addresses(),
                        far.controlPort(),
                        far.dataPort(),
                        TestHolders.FAR_RACK,
                        far.zone(),
                        far.transports()),
                TestHolders.address(FAR),
                content);
    }

    private List<String> sources() {
        return journal.of(digest).stream()
                .filter(entry -> entry.event().equals("peer"))
                .map(entry -> entry.source())
                .toList();
    }

    @Test
    void areNotAskedWhileNearerOnesDeliver() throws Exception {
        holders();

        assertThat(finished(fetcher.deliver(bare())).state()).isEqualTo(Fetch.State.VERIFIED);

        assertThat(sources()).isNotEmpty().doesNotContain("node-" + FAR);
    }

    @Test
    void takeThePlaceOfThoseThatFail() throws Exception {
        holders();
        for (int near = 1; near < FAR; near++) {
            transport.fault(TestHolders.address(near), new MemoryTransport.Fault.Refuse());
        }

        assertThat(finished(fetcher.deliver(bare())).state()).isEqualTo(Fetch.State.VERIFIED);

        assertThat(sources()).containsExactly("node-" + FAR);
    }
}
