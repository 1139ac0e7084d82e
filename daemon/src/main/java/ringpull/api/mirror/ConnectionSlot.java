package ringpull.api.mirror;

import io.netty.handler.codec.http.HttpRequest;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import ringpull.api.mirror.exchange.Refusal;
import ringpull.api.mirror.hub.HubProtocol;
import ringpull.core.config.AddressRange;
import ringpull.core.limits.ClientShare;
import ringpull.core.limits.ConnectionTable;
import ringpull.core.limits.MemoryBudget;

/**
 * The resources of an admitted connection: its entry in the port's connection table, and memory for its requests. Used
 * on the event loop.
 */
final class ConnectionSlot {
    /** Requests of the usual size need no reservation. The limit on connections bounds them. */
    private static final int FREE_BYTES = 8 << 10;

    /** A connection stops reading before it holds more than this: one request, and one read or a body's buffer. */
    private static final int HELD_BYTES_MAX = 128 << 10;

    /** The decoder keeps a copy of what it has parsed. */
    private static final int COPIES = 2;

    private final ConnectionTable.Entry entry;
    private final ClientShares shares;
    private final ClientShares.Client admitted;
    private final boolean stranger;
    private final List<MemoryBudget.Reservation> reservations = new ArrayList<>();
    private ClientShare share;
    private long heldBytes;
    private long coveredBytes = FREE_BYTES;

    /** @param stranger whether the client is outside [hub] networks, and so receives only an error */
    ConnectionSlot(ConnectionTable.Entry entry, ClientShares shares, ClientShares.Client client, boolean stranger) {
        this.entry = entry;
        this.shares = shares;
        this.admitted = client;
        this.stranger = stranger;
        this.share = shares.of(client);
    }

    static boolean isOutside(List<AddressRange> networks, InetAddress client) {
        return networks.stream().noneMatch(network -> network.contains(plain(client)));
    }

    /** A dual-stack listener may report an IPv4 address as an IPv6 address. */
    private static InetAddress plain(InetAddress address) {
        try {
            return InetAddress.getByAddress(address.getAddress());
        } catch (UnknownHostException e) {
            throw new IllegalStateException("an IP address has an invalid length", e);
        }
    }

    /** The port for Pods serves only model hub clients, and only those in [hub] networks. May be called on any thread. */
    void checkAllowed(HttpRequest request) throws Refusal {
        if (stranger) {
            throw Refusal.stranger(plain(address()).getHostAddress()
                    + " is not allowed to download models from this node: add its network to [hub] networks in this"
                    + " node's ringpull.toml, and restart ringpull");
        }
        // Malformed or oversized requests pass here, so that they get their own, more specific error.
        if (admitted.loadsModels() && request.decoderResult().isSuccess() && !HubProtocol.handles(request)) {
            throw Refusal.unsupported("this port serves only model hub clients");
        }
    }

    boolean isStranger() {
        return stranger;
    }

    InetAddress address() {
        return admitted.address();
    }

    ConnectionTable.Entry entry() {
        return entry;
    }

    /** Counts bytes that were read from the client. Returns false if its share has no memory for them. */
    boolean received(int bytes) {
        heldBytes = Math.min(heldBytes + bytes, HELD_BYTES_MAX);
        if (heldBytes <= coveredBytes || stranger) {
            return true;
        }
        long moreBytes = Math.ceilDiv(heldBytes - coveredBytes, FREE_BYTES) * FREE_BYTES;
        Optional<MemoryBudget.Reservation> more = share.memory().tryReserve(COPIES * moreBytes);
        more.ifPresent(reservations::add);
        coveredBytes += more.isPresent() ? moreBytes : 0;
        return more.isPresent();
    }

    /** A request begins. Returns the share that it counts against. */
    ClientShare begin(boolean loadsModels) {
        ClientShares.Client client = new ClientShares.Client(address(), loadsModels || admitted.loadsModels());
        entry.moveTo(client);
        entry.enter(ConnectionTable.State.WORKING);
        share = shares.of(client);
        return share;
    }

    /** All requests were answered. The reservations stay, because the decoder's buffers do not shrink. */
    void idle() {
        heldBytes = 0;
        entry.enter(ConnectionTable.State.IDLE);
    }

    void release() {
        entry.remove();
        reservations.forEach(MemoryBudget.Reservation::close);
    }
}
