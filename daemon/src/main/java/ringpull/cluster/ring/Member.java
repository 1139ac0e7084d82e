package ringpull.cluster.ring;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * A daemon in the ring, as it describes itself.
 *
 * @param epoch the boot epoch: wall-clock milliseconds at startup, raised if necessary so that it always increases; a
 *     record with a higher epoch replaces every record with a lower one
 * @param name the display name; the host name unless configured
 * @param addresses at least one IP address, without ports, in order of preference
 * @param controlPort the port for gRPC between members
 * @param dataPort the port that serves chunks
 * @param rack empty if not configured, as is {@code zone}
 * @param transports the names of the transports that the member serves
 * @param weight the member's relative share of digests in the {@link Rendezvous} order; 0 for none
 */
public record Member(
        MemberId id,
        long epoch,
        String name,
        List<String> addresses,
        int controlPort,
        int dataPort,
        String rack,
        String zone,
        List<String> transports,
        int weight) {
    /** @throws IllegalArgumentException if any field violates the {@link RingLimits} */
    public Member {
        addresses = List.copyOf(addresses);
        transports = List.copyOf(transports);
        RingLimits.check(id, epoch, addresses, transports);
        RingLimits.check(name, rack, zone);
        RingLimits.check(controlPort, dataPort, weight);
    }

    /** Creates a member with weight 1. */
    public Member(
            MemberId id,
            long epoch,
            String name,
            List<String> addresses,
            int controlPort,
            int dataPort,
            String rack,
            String zone,
            List<String> transports) {
        this(id, epoch, name, addresses, controlPort, dataPort, rack, zone, transports, 1);
    }

    /** Returns the address at which the member serves blobs. */
    public InetSocketAddress dataAddress() {
        return new InetSocketAddress(addresses.getFirst(), dataPort);
    }

    /** Whether two members count as a single witness: they have the same id, or share an IP address in any notation. */
    public boolean sharesHost(Member other) {
        Set<InetAddress> both = hosts();
        both.retainAll(other.hosts());
        return !both.isEmpty() || id.equals(other.id);
    }

    private Set<InetAddress> hosts() {
        return addresses.stream().map(InetAddress::ofLiteral).collect(Collectors.toCollection(HashSet::new));
    }

    /** Returns 0 if the members share a rack, 1 if they share only a zone, otherwise 2. */
    int distance(Member other) {
        if (!zone.equals(other.zone)) {
            return 2;
        }
        return rack.equals(other.rack) ? 0 : 1;
    }

    Member withEpoch(long newEpoch) {
        return new Member(id, newEpoch, name, addresses, controlPort, dataPort, rack, zone, transports, weight);
    }
}
