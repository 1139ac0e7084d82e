package ringpull.fetch.swarm;

import java.util.concurrent.ExecutorService;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.ring.Holders;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.Timeouts;
import ringpull.fetch.verify.LadderVerifier;
import ringpull.origin.Origin;
import ringpull.transport.Transport;

/**
 * The components that all swarm downloads of this node share.
 *
 * @param pulls dispatches the swarm's effects to the running downloads
 * @param download the rate limit for downloads from members
 * @param threads virtual threads for the reads
 */
public record SwarmEngine(
        SwarmClient client,
        SwarmPulls pulls,
        Holders ring,
        Origin origin,
        Transport transport,
        RateLimiter download,
        Reputation reputation,
        ExecutorService threads,
        Timeouts timeouts) {
    /** Whether chunks may be passed on because they match this ladder. A ring that signs passes on only what is signed. */
    boolean mayRelayBy(LadderVerifier ladder) {
        return ladder.isAccountable() || !client.statements().areSigned();
    }
}
