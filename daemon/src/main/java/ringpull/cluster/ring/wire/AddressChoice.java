package ringpull.cluster.ring.wire;

import java.net.InetAddress;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import ringpull.cluster.ring.Address;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.RingLimits;
import ringpull.core.limits.Caches;

/**
 * Chooses among the addresses of a member that has several. The one that answered last comes first. The others are ordered by
 * how much they resemble this node's own addresses, so that members use a network and an IP version that both have. Thread-safe.
 */
final class AddressChoice {
    private final List<byte[]> own;
    private final Set<Address> answering = Caches.set(RingLimits.MEMBERS);

    /** @param own this node's addresses, in order of preference */
    AddressChoice(List<String> own) {
        this.own = own.stream().map(AddressChoice::bytes).toList();
    }

    /** The best address of a member's control port. */
    Address control(Member member) {
        return order(member.addresses().stream()
                        .map(host -> new Address(host, member.controlPort()))
                        .toList())
                .getFirst();
    }

    /** The addresses of one port, best first. */
    List<Address> order(List<Address> addresses) {
        return addresses.size() < 2
                ? addresses
                : addresses.stream()
                        .sorted(Comparator.comparing((Address address) -> !isAnswering(address))
                                .thenComparingInt(this::distance))
                        .toList();
    }

    boolean isAnswering(Address address) {
        return answering.contains(address);
    }

    /** Records the outcome of a call. */
    void answered(Address address, boolean answered) {
        if (answered) {
            answering.add(address);
        } else {
            answering.remove(address);
        }
    }

    /** Grows with the position of this node's first address of that IP version, and shrinks with the prefix that both share. */
    private int distance(Address address) {
        byte[] other = bytes(address.host());
        for (int i = 0; i < own.size(); i++) {
            if (own.get(i).length == other.length) {
                return (i << Byte.SIZE) - commonBits(own.get(i), other);
            }
        }
        return Integer.MAX_VALUE;
    }

    private static int commonBits(byte[] one, byte[] other) {
        int at = Arrays.mismatch(one, other);
        return at < 0
                ? Byte.SIZE * one.length
                : Byte.SIZE * at + Integer.numberOfLeadingZeros((one[at] ^ other[at]) << 24);
    }

    private static byte[] bytes(String host) {
        return InetAddress.ofLiteral(host).getAddress();
    }
}
