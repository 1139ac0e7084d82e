package ringpull.fetch.download;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.cluster.blame.ChunkRereader;
import ringpull.cluster.blame.PendingEvidence;
import ringpull.cluster.blame.Reputation;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Ladder;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.Timeouts;
import ringpull.core.metrics.Meters;
import ringpull.fetch.Blobs;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.fetch.FetchFailed;
import ringpull.fetch.FetchFixture;
import ringpull.fetch.PlainBlobs;
import ringpull.fetch.Sources;
import ringpull.fetch.TestFetchers;
import ringpull.fetch.TestHolders;
import ringpull.fetch.range.BlobPart;
import ringpull.fetch.service.Fetcher;
import ringpull.transport.Await;
import ringpull.transport.ReadSink;
import ringpull.transport.TransferException;
import ringpull.transport.Transport;
import ringpull.transport.memory.MemoryTransport.Fault;

/** Reads from a holder that never answers and never times out, so that only another source can complete them. */
class SilentHoldersTest extends FetchFixture {
    private static final InetSocketAddress SILENT = TestHolders.address(1);

    private Fetcher hedging;

    private final class Watched implements Transport {
        @Override
        public String name() {
            return transport.name();
        }

        @Override
        public void read(InetSocketAddress holder, Digest blob, ByteRange range, ReadSink sink)
                throws TransferException, InterruptedException {
            transport.read(holder, blob, range, sink);
        }

        @Override
        public boolean isSilent(InetSocketAddress holder) {
            return holder.equals(SILENT);
        }

        @Override
        public void close() {}
    }

    @BeforeEach
    void addSilentHolder() throws Exception {
        Ladder ladder = ladderOf(content);
        hedging = new Fetcher(
                store,
                new Sources(
                        ring,
                        (member, _, _) -> Optional.of(TestHolders.signed(member, ladder)),
                        new Watched(),
                        RateLimiter.NONE,
                        origin),
                new PendingEvidence(Reputation.inMemory(InstantSource.system()), ChunkRereader.NONE, journal),
                TestFetchers.alone(store),
                true,
                _ -> {},
                journal,
                new Meters(metrics),
                Timeouts.STRETCHED);
        toClose.add(hedging);
        neighbour(1, content);
        transport.fault(SILENT, new Fault.HoldAfter(0));
    }

    private byte[] streamed() throws FetchFailed, IOException, InterruptedException {
        ByteBuffer all = ByteBuffer.allocate(BYTES);
        hedging.read(request(), BYTES, new ByteRange(0, BYTES), Blobs.Need.UNVERIFIED, (bytes, _, _) -> all.put(bytes));
        return all.array();
    }

    @Test
    void aDownloadContinuesWithTheStreamThatWasOpenedBesideIt() throws Exception {
        assertThat(finished(hedging.deliver(request())).state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(origin.opens()).isEqualTo(1);
    }

    @Test
    void theHolderIsStillWaitedForIfTheOriginFails() throws Exception {
        origin.reachable(false);
        Delivery delivery = hedging.deliver(request());
        Await.until("the origin to be asked", () -> origin.failures() > 0);
        transport.heal(SILENT);

        assertThat(finished(delivery).state()).isEqualTo(Fetch.State.VERIFIED);
    }

    @Test
    void aRangeIsReadFromTheNextHolder() throws Exception {
        neighbour(2, content);
        Delivery delivery = hedging.deliver(request().only(new BlobPart.Bytes(100, 199)));

        assertThat(PlainBlobs.part(delivery, BYTES)).isEqualTo(Arrays.copyOfRange(content, 100, 200));
        assertThat(origin.opens()).isZero();
    }

    @Test
    void anUnstoredReadUsesTheOriginUnlessAnotherHolderAnswers() throws Exception {
        assertThat(streamed()).isEqualTo(content);
        assertThat(origin.opens()).isEqualTo(1);

        neighbour(2, content);
        assertThat(streamed()).isEqualTo(content);
        assertThat(origin.opens()).isEqualTo(1);
    }
}
