package ringpull.fetch.download;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.InstantSource;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.cluster.blame.ChunkRereader;
import ringpull.cluster.blame.PendingEvidence;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.blame.Standing;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.limits.TestClock;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.metrics.Meters;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.fetch.FetchFixture;
import ringpull.fetch.Sources;
import ringpull.fetch.TestFetchers;
import ringpull.fetch.TestHolders;
import ringpull.fetch.service.Fetcher;
import ringpull.transport.Await;
import ringpull.transport.memory.MemoryTransport;

/** The only holder of a blob stands still in the middle of it, and its origin is quick. */
class SlowHoldersTest extends FetchFixture {

    private final Reputation reputation = Reputation.inMemory(InstantSource.system());
    private final TestClock clock = new TestClock(Timeouts.STRETCHED.with(Wait.SILENCE, Duration.ofHours(1)));
    private Fetcher watching;

    @BeforeEach
    void begin() throws Exception {
        watching = new Fetcher(
                store,
                Sources.of(ring, transport, origin),
                new PendingEvidence(reputation, ChunkRereader.NONE, journal),
                TestFetchers.alone(store),
                true,
                wrong -> {},
                journal,
                new Meters(metrics),
                clock.timeouts());
        toClose.add(watching);
        neighbour(1, content);
        transport.fault(TestHolders.address(1), new MemoryTransport.Fault.HoldAfter(Chunk.SIZE_BYTES));
    }

    @Test
    void theOriginBringsTheRestAndIsAskedFirstFromThenOn() throws Exception {
        Delivery first = watching.deliver(request());
        Await.until("the first chunk", () -> ((Delivery.Arriving) first).fetch().receivedBytes() >= Chunk.SIZE_BYTES);
        clock.advance(Wait.SLOW_CHECK);
        clock.advanceUntil("the holder to be found slow", () -> !watching.isBusy());
        assertThat(finished(first).state()).isEqualTo(Fetch.State.VERIFIED);

        assertThat(stored()).isEqualTo(content);
        assertThat(reputation.standing(TestHolders.member(1).id()).map(Standing::kind))
                .contains(Standing.Kind.LOWERED);
        byte[] next = bytes(BYTES, 5);
        Digest other = origin.put(REPOSITORY, ContentKind.BLOB, "application/x-layer", next);
        ring.announce(other, TestHolders.member(1), BYTES);
        double before = count("ringpull.received.bytes", "peer");
        assertThat(finished(watching.deliver(new BlobRequest(other, ContentKind.BLOB, Optional.of(REPOSITORY))))
                        .state())
                .isEqualTo(Fetch.State.VERIFIED);
        assertThat(count("ringpull.received.bytes", "peer")).isEqualTo(before);
    }
}
