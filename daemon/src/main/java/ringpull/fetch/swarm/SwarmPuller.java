package ringpull.fetch.swarm;

import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.function.LongSupplier;
import ringpull.cluster.blame.Evidence;
import ringpull.cluster.blame.Reputation;
import ringpull.core.blob.Source;
import ringpull.core.limits.RateLimiter;
import ringpull.core.trace.BlobTrace;
import ringpull.origin.Origin;
import ringpull.transport.Transport;

/**
 * Creates swarm downloads, in which the members that need a blob at the same time download it together. Thread-safe.
 */
public final class SwarmPuller {
    private final SwarmClient swarmClient;
    private final SwarmPulls pulls;
    private final Origin origin;
    private final Transport transport;
    private final RateLimiter download;
    private final Reputation reputation;
    private final ExecutorService threads;
    private final LongSupplier nanoTime;

    /**
     * @param pulls dispatches the swarm's effects to the running downloads
     * @param download the rate limit for downloads from members
     * @param threads virtual threads for the reads
     */
    public SwarmPuller(
            SwarmClient swarmClient,
            SwarmPulls pulls,
            Origin origin,
            Transport transport,
            RateLimiter download,
            Reputation reputation,
            ExecutorService threads,
            LongSupplier nanoTime) {
        this.swarmClient = swarmClient;
        this.pulls = pulls;
        this.origin = origin;
        this.transport = transport;
        this.download = download;
        this.reputation = reputation;
        this.threads = threads;
        this.nanoTime = nanoTime;
    }

    /** Creates the swarm download of a blob in this repository. {@link SwarmPull#download} starts it. */
    public SwarmPull pull(Source repository, Arrival arrival, Evidence evidence, BlobTrace trace) {
        PullEvents events = new PullEvents(trace.digest(), swarmClient, nanoTime);
        ArrivingChunks chunks = new ArrivingChunks(arrival, evidence);
        OriginRun own = new OriginRun(repository, origin, arrival, chunks, events, threads, trace);
        return new SwarmPull(
                repository,
                arrival,
                chunks,
                events,
                new SwarmPull.Work(
                        own,
                        new MemberRun(swarmClient, transport, download, chunks, events, trace),
                        new StatementMaker(events, swarmClient.statements()),
                        new StatementCheck(swarmClient, chunks, reputation, evidence, trace),
                        new SlowMembers(
                                trace.digest(),
                                () -> Optional.of(repository),
                                origin,
                                download,
                                threads,
                                nanoTime,
                                own),
                        () -> swarmClient.home(trace.digest()).ifPresent(evidence::slow)),
                pulls,
                threads,
                trace);
    }
}
