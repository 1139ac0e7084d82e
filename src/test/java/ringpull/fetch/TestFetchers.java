package ringpull.fetch;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.InstantSource;
import ringpull.cluster.blame.ChunkRereader;
import ringpull.cluster.blame.PendingEvidence;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.home.SilentHome;
import ringpull.cluster.home.SmallBlobs;
import ringpull.core.limits.Timeouts;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.Journal;
import ringpull.fetch.download.SwarmServices;
import ringpull.fetch.service.Fetcher;
import ringpull.origin.memory.MemoryOrigin;
import ringpull.store.BlobStore;

/** Creates fetchers of a node whose ring has no homes, so that it reads from holders and the origin only. */
public final class TestFetchers {
    private TestFetchers() {}

    /** A fetcher with early release. Reputation is kept in memory, and chunks are not read twice. */
    public static Fetcher of(BlobStore store, Sources sources, Journal journal, Meters meters) {
        return of(store, sources, journal, meters, Timeouts.STRETCHED);
    }

    public static Fetcher of(BlobStore store, Sources sources, Journal journal, Meters meters, Timeouts timeouts) {
        PendingEvidence cases =
                new PendingEvidence(Reputation.inMemory(InstantSource.system()), ChunkRereader.NONE, journal);
        return new Fetcher(store, sources, cases, alone(store), true, _ -> {}, journal, meters, timeouts);
    }

    /** The services of a node that is not in any swarm. */
    public static SwarmServices alone(BlobStore store) {
        TestSwarmClient client = new TestSwarmClient(new SilentHome(), false) {
            @Override
            public boolean isPresent() {
                return false;
            }
        };
        Journal unused = new Journal(InstantSource.system());
        return client.services(
                store, new SmallBlobs(store, new MemoryOrigin(), unused, new Meters(new SimpleMeterRegistry())));
    }
}
