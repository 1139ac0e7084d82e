package ringpull.cluster.peer;

import java.util.ArrayList;
import java.util.List;
import ringpull.cluster.ring.Member;
import ringpull.cluster.swarm.wire.SwarmNode;
import ringpull.core.config.Config;

/**
 * The transport names that members announce. The holder's announcement determines how its blobs are read, regardless of
 * how the reader's own data port is configured.
 */
public final class PeerTransports {
    /** The data port uses TLS, or the ring has no certificates at all. */
    private static final String TCP = "tcp";

    /** The data port is plain text, and requires a session. */
    private static final String TCP_PLAIN = "tcp-plain";

    private static final String RDMA = "rdma";
    private static final String NVMEOF = "nvmeof";

    private PeerTransports() {}

    /** Whether this node's data port is configured as plain text that requires a session. */
    public static boolean wantsSessions(Config.Peer peer) {
        return peer.certified() && peer.data() == Config.Data.PLAIN;
    }

    /** Returns the transport names that this node announces. */
    public static List<String> announced(Config config, boolean rdma, boolean nvmeof) {
        List<String> names = new ArrayList<>();
        names.add(wantsSessions(config.peer()) ? TCP_PLAIN : TCP);
        if (rdma) {
            names.add(RDMA);
        }
        if (config.node().rack().isEmpty() && !config.node().zone().isEmpty()) {
            names.add(SwarmNode.ZONE_TRANSPORT);
        }
        if (nvmeof) {
            names.add(NVMEOF);
        }
        return names;
    }

    /** Whether a member serves blobs over the transport of this name. */
    public static boolean serves(Member member, String transport) {
        return transport.equals(TCP) || member.transports().contains(transport);
    }

    public static boolean isPlain(Member member) {
        return member.transports().contains(TCP_PLAIN);
    }

    static boolean servesRdma(Member member) {
        return member.transports().contains(RDMA);
    }

    static boolean showsDisks(Member member) {
        return member.transports().contains(NVMEOF);
    }
}
