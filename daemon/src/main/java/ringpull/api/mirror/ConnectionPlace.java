package ringpull.api.mirror;

import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import ringpull.core.limits.ClientShare;
import ringpull.core.limits.ConnectionTable;
import ringpull.core.limits.MemoryBudget;

/**
 * The resources of an admitted connection: its entry in the port's connection table, and memory for its requests. Used
 * on the event loop.
 */
final class ConnectionPlace {
    /** Requests of the usual size need no reservation. The limit on connections bounds them. */
    private static final int FREE_BYTES = 8 << 10;

    /** A connection stops reading before it holds more than this: one request, and one read or a body's buffer. */
    private static final int HELD_BYTES_MAX = 128 << 10;

    /** The decoder keeps a copy of what it has parsed. */
    private static final int COPIES = 2;

    private final ConnectionTable.Entry entry;
    private final ClientShares shares;
    private final InetAddress address;
    private final boolean onPodsPort;
    private final boolean stranger;
    private final List<MemoryBudget.Reservation> reservations = new ArrayList<>();
    private ClientShare share;
    private long heldBytes;
    private long coveredBytes = FREE_BYTES;

    /** @param stranger whether the client is outside [hub] networks, and so receives only an error */
    ConnectionPlace(ConnectionTable.Entry entry, ClientShares shares, ClientShares.Client client, boolean stranger) {
        this.entry = entry;
        this.shares = shares;
        this.address = client.address();
        this.onPodsPort = client.loadsModels();
        this.stranger = stranger;
        this.share = shares.of(client);
    }

    boolean isStranger() {
        return stranger;
    }

    InetAddress address() {
        return address;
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
        ClientShares.Client client = new ClientShares.Client(address, loadsModels || onPodsPort);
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
