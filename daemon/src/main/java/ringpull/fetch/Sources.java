package ringpull.fetch;

import ringpull.cluster.ring.BatchReader;
import ringpull.cluster.ring.Holders;
import ringpull.cluster.ring.Ladders;
import ringpull.core.limits.RateLimiter;
import ringpull.origin.Origin;
import ringpull.transport.Transport;

/**
 * The sources of blobs: the members that hold them, with the origin as the fallback.
 *
 * @param ladders requests ladders from members
 * @param download the rate limit for downloads from members
 */
public record Sources(
        Holders ring, Ladders ladders, Transport transport, RateLimiter download, Origin origin, BatchReader batches) {
    /** Creates sources that read each blob by itself. */
    public Sources(Holders ring, Ladders ladders, Transport transport, RateLimiter download, Origin origin) {
        this(ring, ladders, transport, download, origin, BatchReader.NONE);
    }

    /** Creates sources without ladders and without a rate limit. */
    public static Sources of(Holders ring, Transport transport, Origin origin) {
        return new Sources(ring, Ladders.NONE, transport, RateLimiter.NONE, origin);
    }
}
