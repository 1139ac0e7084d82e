package ringpull.cluster.ring;

import java.net.InetAddress;
import java.util.List;

/** Limits on the contents of ring messages and on ring state, and the checks that enforce them. */
public final class RingLimits {
    /** Maximum number of members that a node tracks, including dead ones. */
    public static final int MEMBERS = 20_000;

    /** Maximum number of blobs that one member may announce. */
    public static final int BLOBS_PER_MEMBER = 100_000;

    /** Maximum number of blobs in one request for holders. */
    public static final int DIGESTS_PER_FIND = 512;

    /** Maximum number of holders that a search returns for one blob. */
    static final int HOLDERS_FOUND = 4;

    public static final int HOLDINGS_PER_MESSAGE = DIGESTS_PER_FIND * HOLDERS_FOUND;

    /** Maximum size of an encoded message. */
    public static final int MESSAGE_BYTES = 4 << 20;

    /** Maximum number of full member records in one message. */
    public static final int RUMORS_PER_MESSAGE = 4_096;

    /** Maximum number of inventory deltas in one message. */
    public static final int DELTAS_PER_MESSAGE = 4_096;

    /** Maximum number of inventory changes in one message, across all members. */
    public static final int CHANGES_PER_MESSAGE = 32_768;

    /** Maximum length of the name of a member, rack, zone or ring. */
    public static final int NAME_CHARS = 253;

    /** Maximum length of a problem description or of the reason for a refusal. */
    public static final int PROBLEM_CHARS = 1_000;

    /** Maximum number of accusers recorded for one suspect. */
    public static final int ACCUSERS_PER_SUSPECT = 4;

    /** Maximum number of entry hashes in one message across all buckets, and in a single bucket. */
    public static final int HASHES_PER_MESSAGE = 8_192;

    public static final int ENTRIES_PER_BUCKET = 1_024;

    /** Maximum number of inventory versions in one message. */
    public static final int VERSIONS_PER_MESSAGE = 4_096;

    /** Maximum number of {@link GossipMessage#claims}, and of {@link GossipMessage#deaths}, in one message. */
    public static final int CLAIMS_PER_MESSAGE = 4_096;

    /** The worst local health score. Receivers clamp higher values to it. */
    public static final int HEALTH_WORST = 8;

    /** Maximum incarnation. A member that would exceed it raises its epoch instead. */
    public static final long INCARNATION_MAX = 1L << 30;

    /** Maximum weight of a member in the rendezvous order. */
    public static final int WEIGHT_MAX = 100;

    /** Maximum number of addresses per member. */
    public static final int ADDRESSES_PER_MEMBER = 8;

    /** Maximum number of transports per member. */
    public static final int TRANSPORTS_PER_MEMBER = 8;

    /** Maximum number of control connections that stay open because swarms use them. */
    public static final int RETAINED_CONNECTIONS = 256;

    /** Maximum boot epoch or inventory version. Low enough that additions cannot overflow. */
    public static final long COUNTER_MAX = 1L << 53;

    private static final int ADDRESS_CHARS = 45;
    static final int TRANSPORT_CHARS = 32;

    private RingLimits() {}

    static void check(MemberId id, long epoch, List<String> addresses, List<String> transports) {
        within(epoch, COUNTER_MAX, "epoch");
        within(addresses.size(), ADDRESSES_PER_MEMBER, "addresses");
        require(!addresses.isEmpty(), "a member without an address: " + id);
        addresses.forEach(RingLimits::address);
        within(transports.size(), TRANSPORTS_PER_MEMBER, "transports");
        transports.forEach(transport -> name(transport, 1, TRANSPORT_CHARS, "transport"));
    }

    static void check(String name, String rack, String zone) {
        name(name, 1, NAME_CHARS, "name");
        name(rack, 0, NAME_CHARS, "rack");
        name(zone, 0, NAME_CHARS, "zone");
    }

    static void check(int controlPort, int dataPort, int weight) {
        port(controlPort, "control port");
        port(dataPort, "data port");
        within(weight, WEIGHT_MAX, "weight");
    }

    static void address(String text) {
        require(
                text.length() <= ADDRESS_CHARS
                        && text.indexOf('%') < 0
                        && (text.indexOf(':') >= 0 || fourPartsIn(text)),
                "not an IP address");
        InetAddress address = InetAddress.ofLiteral(text);
        require(!address.isAnyLocalAddress() && !address.isMulticastAddress(), "not the address of one host");
    }

    private static boolean fourPartsIn(String text) {
        return text.chars().filter(c -> c == '.').count() == 3;
    }

    static void port(int port, String what) {
        require(port >= 1 && port <= 65_535, "a " + what + " out of range");
    }

    static void name(String text, int min, int max, String what) {
        require(text.length() >= min && text.length() <= max, "the length of a " + what);
        require(text.chars().noneMatch(Character::isISOControl), "a control character in a " + what);
    }

    static void within(long value, long max, String what) {
        require(value >= 0 && value <= max, "the number of " + what);
    }

    static void require(boolean valid, String what) {
        if (!valid) {
            throw new IllegalArgumentException("invalid ring message: " + what);
        }
    }

    /** Sanitizes text from other members: replaces control characters and truncates to {@link #PROBLEM_CHARS}. */
    static String sanitized(String text) {
        String clean = text.replaceAll("[\\p{Cntrl}\\x80-\\x9f]", " ");
        return clean.length() <= PROBLEM_CHARS ? clean : clean.substring(0, PROBLEM_CHARS);
    }
}
