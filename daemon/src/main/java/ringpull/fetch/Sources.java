package ringpull.fetch;

import ringpull.cluster.ring.Holders;
import ringpull.cluster.ring.Ladders;
import ringpull.core.limits.Pace;
import ringpull.origin.Origin;
import ringpull.transport.Transport;

/**
 * The sources of blobs: the members that hold them, with the origin as the fallback.
 *
 * @param ladders requests ladders from members
 * @param download the rate limit for downloads from members
 */
public record Sources(Holders ring, Ladders ladders, Transport transport, Pace download, Origin origin) {
    /** Creates sources without ladders and without a rate limit. */
    public static Sources of(Holders ring, Transport transport, Origin origin) {
        return new Sources(ring, Ladders.NONE, transport, Pace.NONE, origin);
    }
}
