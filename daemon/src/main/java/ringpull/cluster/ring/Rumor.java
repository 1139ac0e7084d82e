package ringpull.cluster.ring;

import java.util.ArrayList;
import java.util.List;

/**
 * A member's full record and its state at one point in time. Of two rumors about the same member, the newer wins. They
 * are ordered by epoch, then incarnation, then status in the order of {@link Membership.Status}. Nodes that receive the
 * same rumors therefore reach the same view, whatever the order of arrival.
 *
 * @param incarnation incremented only by the member itself, to refute a false suspicion or to become eligible
 * @param eligible whether the member knows the whole ring, and so is included in the {@link Rendezvous} order
 */
public record Rumor(Member member, long incarnation, Membership.Status status, boolean eligible) {
    private static final int FIXED_BYTES = 48;

    public Rumor {
        RingLimits.within(incarnation, RingLimits.INCARNATION_MAX, "incarnations");
    }

    /** Creates a rumor about a member that is not eligible. */
    public Rumor(Member member, long incarnation, Membership.Status status) {
        this(member, incarnation, status, false);
    }

    MemberId id() {
        return member.id();
    }

    long epoch() {
        return member.epoch();
    }

    Rumor with(Membership.Status newStatus) {
        return new Rumor(member, incarnation, newStatus, eligible);
    }

    Claim claim() {
        return new Claim(id(), epoch(), incarnation, status, eligible, List.of());
    }

    /** Returns a negative value if this rumor is older than the given state, zero if equal, and positive if newer. */
    int compareAge(long otherEpoch, long otherIncarnation, Membership.Status otherStatus) {
        return compareAge(epoch(), incarnation, status, otherEpoch, otherIncarnation, otherStatus);
    }

    static int compareAge(
            long epoch,
            long incarnation,
            Membership.Status status,
            long otherEpoch,
            long otherIncarnation,
            Membership.Status otherStatus) {
        int order = Long.compare(epoch, otherEpoch);
        order = order != 0 ? order : Long.compare(incarnation, otherIncarnation);
        return order != 0 ? order : status.compareTo(otherStatus);
    }

    boolean newerThan(Rumor other) {
        return compareAge(other.epoch(), other.incarnation, other.status) > 0;
    }

    /** Returns the member's control addresses in order of preference. */
    List<Address> controlAddresses() {
        return controlAddresses(member);
    }

    static List<Address> controlAddresses(Member member) {
        List<Address> addresses = new ArrayList<>(member.addresses().size());
        for (String host : member.addresses()) {
            addresses.add(new Address(host, member.controlPort()));
        }
        return addresses;
    }

    /** Returns an upper bound of the encoded size in bytes. */
    int encodedBytesMax() {
        int bytes = FIXED_BYTES + bytes(member.name()) + bytes(member.rack()) + bytes(member.zone());
        for (String address : member.addresses()) {
            bytes += bytes(address);
        }
        for (String transport : member.transports()) {
            bytes += bytes(transport);
        }
        return bytes;
    }

    private static int bytes(String text) {
        int more = 0;
        for (int i = 0; i < text.length(); i++) {
            more += text.charAt(i) < 0x80 ? 0 : 2;
        }
        return 2 + text.length() + more;
    }
}
