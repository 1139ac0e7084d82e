package ringpull.fetch.download;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import ringpull.cluster.blame.ChunkRereader;
import ringpull.cluster.blame.PendingEvidence;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.home.SilentHome;
import ringpull.cluster.home.SmallBlobs;
import ringpull.cluster.ring.Ladders;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.swarm.ChunkRun;
import ringpull.cluster.swarm.PullMessage;
import ringpull.cluster.swarm.SwarmEvent;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.Timeouts;
import ringpull.core.metrics.Meters;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.fetch.FetchFixture;
import ringpull.fetch.Sources;
import ringpull.fetch.TestHolders;
import ringpull.fetch.TestSwarmClient;
import ringpull.fetch.service.Fetcher;
import ringpull.transport.Await;
import ringpull.transport.ChunkSource;

/** Another puller sends a wrong chunk, and names the ladder that this node trusts too. */
class RelayedChunksTest extends FetchFixture {
    /** More than the reads from one holder cover at a time, so that some chunks are left for the relay. */
    private static final int CHUNKS = 26;

    private static final Member HOLDER = TestHolders.member(1);
    private static final Member RELAY = TestHolders.member(2);

    private final byte[] large = bytes(CHUNKS * Chunk.SIZE_BYTES, 3);
    private final byte[] forged = bytes(CHUNKS * Chunk.SIZE_BYTES, 4);
    private final Digest name = Digest.of(large);
    private final Reputation reputation = Reputation.inMemory(InstantSource.system());

    private final CompletableFuture<Void> relayed = new CompletableFuture<>();

    private final TestSwarmClient swarm = new TestSwarmClient(new SilentHome(), false) {
        @Override
        public Optional<Member> member(MemberId id) {
            return Optional.of(RELAY);
        }
    };

    @Test
    void theRelayIsBlamedIfTheLadderIsRight() throws Exception {
        pull(large);

        Await.until(
                "the relay to be blamed", () -> reputation.standing(RELAY.id()).isPresent());
        assertThat(reputation.standing(HOLDER.id())).isEmpty();
        assertThat(origin.opens()).isZero();
        assertThat(count("ringpull.received.bytes", "peer")).isEqualTo(large.length + Chunk.SIZE_BYTES);
    }

    @Test
    void onlyTheHolderIsBlamedIfTheLadderIsFalse() throws Exception {
        pull(forged);

        Await.until(
                "the holder to be blamed",
                () -> reputation.standing(HOLDER.id()).isPresent());
        assertThat(reputation.standing(RELAY.id())).isEmpty();
    }

    /** Downloads the blob. The holder sends these bytes, and begins when the relay's chunk has arrived. */
    private void pull(byte[] holders) throws Exception {
        origin.put(REPOSITORY, ContentKind.BLOB, name, "", large);
        ChunkSource source = serving(holders);
        transport.serve(TestHolders.address(1), wanted -> {
            relayed.join();
            return source.open(wanted);
        });
        transport.serve(TestHolders.address(2), serving(forged));
        ring.announce(name, HOLDER, large.length);
        Ladders.Offer offer = new Ladders.Offer(ladderOf(holders), List.of());
        PullMessage hello = new PullMessage.Hello(
                name,
                true,
                List.of(new ChunkRun(24, 25)),
                List.of(),
                offer.ladder().fingerprint());
        Meters meters = new Meters(metrics);
        Fetcher puller = new Fetcher(
                store,
                new Sources(ring, (_, _, _) -> Optional.of(offer), transport, RateLimiter.NONE, origin),
                new PendingEvidence(reputation, ChunkRereader.NONE, journal),
                swarm.services(store, new SmallBlobs(store, origin, journal, meters)),
                true,
                _ -> {},
                journal,
                meters,
                Timeouts.STRETCHED);
        toClose.add(puller);
        Delivery delivery = puller.deliver(new BlobRequest(name, ContentKind.BLOB, Optional.of(REPOSITORY)));
        try {
            Await.until("the relay's chunk", () -> {
                swarm.happened(new SwarmEvent.Received(RELAY.id(), hello));
                return metrics.find("ringpull.received.bytes").counters().stream()
                        .anyMatch(bytes -> bytes.count() >= Chunk.SIZE_BYTES);
            });
        } finally {
            relayed.complete(null);
        }
        assertThat(finished(delivery).state()).isEqualTo(Fetch.State.VERIFIED);
        assertThat(stored(name)).isEqualTo(large);
    }
}
