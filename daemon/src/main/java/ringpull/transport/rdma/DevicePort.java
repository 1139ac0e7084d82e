package ringpull.transport.rdma;

import java.io.IOException;
import java.util.Locale;

/**
 * The attributes of the device port that has a given address.
 *
 * @param active whether the link is up
 * @param mtu the MTU, in bytes
 * @param fabric the type of fabric, such as {@code RoCE v2}
 * @param gid the index of the address in the port's GID table; -1 if the device does not report it
 * @param mbit the link's rate in Mbit/s; 0 if unknown
 * @param reads how many RDMA READs the device runs concurrently on one connection
 * @param iwarp whether this is iWARP (RDMA over TCP), where the holder's device returns a READ's data as writes
 */
record DevicePort(boolean active, int mtu, String fabric, int gid, int mbit, int reads, boolean iwarp) {
    /** {@code IBV_PORT_ACTIVE}. */
    private static final int ACTIVE = 4;

    /** {@code IBV_LINK_LAYER_ETHERNET}. */
    private static final int ETHERNET = 2;

    /** Queries the port that an endpoint is bound to. */
    static DevicePort of(CmEndpoint endpoint) throws IOException {
        int[] state = Native.port(endpoint.number());
        boolean iwarp = state[7] == 1;
        String fabric = iwarp ? "iWARP" : fabric(state[2], state[6]);
        return new DevicePort(state[0] == ACTIVE, state[1], fabric, state[5], state[3], state[4], iwarp);
    }

    private static String fabric(int linkLayer, int gidType) {
        return switch (gidType) {
            case 1 -> "RoCE v1";
            case 2 -> "RoCE v2";
            default -> linkLayer == ETHERNET ? "RoCE" : "InfiniBand";
        };
    }

    @Override
    public String toString() {
        return String.format(
                Locale.ROOT,
                "%s%s, %s, packets of %d bytes, %d READs at a time%s",
                fabric,
                gid < 0 ? "" : " (GID " + gid + ")",
                mbit == 0 ? "rate unknown" : mbit / 1000.0 + " Gbit/s",
                mtu,
                reads,
                active ? "" : ", link down");
    }
}
