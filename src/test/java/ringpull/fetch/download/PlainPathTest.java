package ringpull.fetch.download;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;
import ringpull.cluster.blame.ChunkRereader;
import ringpull.cluster.blame.PendingEvidence;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.blame.Standing;
import ringpull.cluster.ring.Ladders;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Ladder;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.Timeouts;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.Journal;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Fetch;
import ringpull.fetch.FetchFixture;
import ringpull.fetch.Sources;
import ringpull.fetch.TestFetchers;
import ringpull.fetch.TestHolders;
import ringpull.fetch.service.Fetcher;
import ringpull.store.TestBlob;
import ringpull.store.memory.MemoryBlobStore;
import ringpull.transport.ReadSink;
import ringpull.transport.TransferException;
import ringpull.transport.Transport;

/** A holder whose bytes are changed on the way: the path is to blame, and the holder only if it fails over TLS, too. */
class PlainPathTest extends FetchFixture {
    private static final int CHUNKS = 20;

    private final TestBlob blob = TestBlob.of(5, CHUNKS * Chunk.SIZE_BYTES);
    private final Reputation reputation = Reputation.inMemory(InstantSource.system());
    private final AtomicInteger overTls = new AtomicInteger();

    /** Flips a bit of the fourth chunk. */
    private final class BadPath implements Transport {
        @Override
        public String name() {
            return "bad path";
        }

        @Override
        public void read(InetSocketAddress holder, Digest wanted, ByteRange range, ReadSink sink)
                throws TransferException, InterruptedException {
            long bad = 3L * Chunk.SIZE_BYTES + 1;
            transport.read(holder, wanted, range, (offset, bytes) -> {
                ByteBuffer copy =
                        ByteBuffer.allocate(bytes.remaining()).put(bytes).flip();
                if (offset <= bad && bad < offset + copy.limit()) {
                    int at = (int) (bad - offset);
                    copy.put(at, (byte) (copy.get(at) ^ 1));
                }
                sink.write(offset, copy);
            });
        }

        @Override
        public void close() {}
    }

    private Fetch pull(UnaryOperator<byte[]> tls) throws Exception {
        MemoryBlobStore theirs = MemoryBlobStore.create();
        toClose.add(theirs);
        blob.store(theirs);
        transport.serve(TestHolders.address(1), theirs::open);
        ring.announce(blob.digest(), TestHolders.member(1), blob.size());
        Ladder ladder = ladderOf(blob.bytes());
        ChunkRereader second = new ChunkRereader() {
            @Override
            public boolean isPlain(Member member) {
                return true;
            }

            @Override
            public Optional<byte[]> read(Member member, Digest digest, int chunk) {
                overTls.incrementAndGet();
                ByteRange range = Chunk.range(chunk, blob.size());
                return Optional.of(
                        tls.apply(Arrays.copyOfRange(blob.bytes(), (int) range.offset(), (int) range.end())));
            }
        };
        Fetcher pulling = new Fetcher(
                store,
                new Sources(
                        ring,
                        (member, digest, sizeBytes) -> Optional.of(new Ladders.Offer(ladder, List.of())),
                        new BadPath(),
                        RateLimiter.NONE,
                        origin),
                new PendingEvidence(reputation, second, journal),
                TestFetchers.alone(store),
                true,
                wrong -> {},
                journal,
                new Meters(metrics),
                Timeouts.STRETCHED);
        toClose.add(pulling);
        return finished(pulling.deliver(new BlobRequest(blob.digest(), ContentKind.BLOB, Optional.empty())));
    }

    @Test
    void aChunkThatComesRightOverTlsLowersThePathAndCostsNothingElse() throws Exception {
        Fetch fetch = pull(right -> right);

        assertThat(fetch.state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(overTls).hasValue(1);
        assertThat(count("ringpull.received.bytes", "peer")).isEqualTo(blob.size());
        assertThat(reputation.standings()).singleElement().satisfies(sentence -> {
            assertThat(sentence.kind()).isEqualTo(Standing.Kind.LOWERED);
            assertThat(sentence.reason()).endsWith("check the network path");
        });
        assertThat(journal.of(blob.digest()))
                .extracting(Journal.Entry::detail)
                .contains("chunk 3 was corrupt; the retry over TLS was correct");
        assertThat(metrics.find("ringpull.proof.failures").counters()).isEmpty();
    }

    @Test
    void aMemberThatFailsOverTlsTooIsAtFault() throws Exception {
        Fetch fetch = pull(right -> {
            right[0] ^= 1;
            return right;
        });

        assertThat(fetch.state()).as("nobody else has it").isEqualTo(Fetch.State.FAILED);
        assertThat(overTls.get()).isPositive();
        assertThat(store.find(blob.digest())).isEmpty();
        assertThat(journal.of(blob.digest()))
                .extracting(Journal.Entry::detail)
                .contains("chunk 3 was corrupt; the retry over TLS was corrupt too");
    }
}
