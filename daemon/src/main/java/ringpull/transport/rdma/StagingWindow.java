package ringpull.transport.rdma;

import com.ibm.disni.verbs.IbvMr;
import com.ibm.disni.verbs.IbvPd;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/**
 * One reader's share of the staging memory. Tracks which slots are free, and which are leased to the reader. Used by
 * the connection's thread.
 */
final class StagingWindow {
    /** Maximum number of pieces that one reader can lease at a time. */
    static final int SLOTS = 8;

    static final long BYTES = (long) SLOTS * SlotMemory.SLOT_BYTES;

    private final SlotMemory staging;
    private final int firstSlot;
    private final Deque<Integer> free = new ArrayDeque<>();
    private final @Nullable Lease[] leases = new Lease[SLOTS];
    private int leaseNumbers;
    private int remoteKey;

    /** A lease on a slot that holds a piece of a range. The reader may read it until {@code endNanos}. */
    record Lease(ServedRange range, int number, int length, long endNanos) {}

    /**
     * @param firstSlot the first of this window's consecutive slots in the staging memory
     */
    StagingWindow(SlotMemory staging, int firstSlot) {
        this.staging = staging;
        this.firstSlot = firstSlot;
        for (int slot = 0; slot < SLOTS; slot++) {
            free.add(slot);
        }
    }

    int firstSlot() {
        return firstSlot;
    }

    /**
     * Registers the window for remote reads on this connection's device.
     *
     * @param closing receives the actions that undo the registration
     * @return the connection's own protection domain, so that no other peer can use the window's key
     */
    IbvPd register(CmEndpoint endpoint, Closing closing) throws IOException {
        IbvPd domain = Rail.domain(endpoint, closing);
        long address = staging.address(firstSlot);
        boolean _ = Native.near(endpoint.number(), address, BYTES);
        int[] keys = new int[2];
        long registration = Rail.register(domain, address, BYTES, IbvMr.IBV_ACCESS_REMOTE_READ, keys);
        closing.step("staging memory", () -> Native.deregister(registration));
        remoteKey = keys[1];
        return domain;
    }

    ByteBuffer buffer(int slot) {
        return staging.buffer(firstSlot + slot, SlotMemory.SLOT_BYTES);
    }

    boolean hasFree() {
        return !free.isEmpty();
    }

    boolean isUnused() {
        return free.size() == SLOTS;
    }

    int take() {
        return free.removeFirst();
    }

    void giveBack(int slot) {
        free.add(slot);
    }

    /** Leases the slot of a filled piece, and returns the offer to send to the reader. */
    RdmaMessage.Piece offer(ServedRange range, ServedRange.Fill piece, long nowNanos, Duration duration) {
        int number = ++leaseNumbers;
        range.leased(1);
        leases[piece.slot()] = new Lease(range, number, piece.length(), nowNanos + duration.toNanos());
        return new RdmaMessage.Piece(
                range.number(),
                piece.offset(),
                piece.length(),
                staging.address(firstSlot + piece.slot()),
                remoteKey,
                piece.slot(),
                number,
                (int) duration.toMillis());
    }

    /**
     * Ends a lease that the reader has released, and frees its slot.
     *
     * @throws IOException if there is no such lease
     */
    Lease end(int slot, int number) throws IOException {
        Lease lease = slot >= 0 && slot < SLOTS ? leases[slot] : null;
        if (lease == null || lease.number != number) {
            throw new IOException("an offer was returned that was not made");
        }
        leases[slot] = null;
        lease.range.leased(-1);
        free.add(slot);
        return lease;
    }

    /** Whether any lease has been expired for longer than the grace period. */
    boolean isOverdue(long nowNanos, long graceNanos) {
        for (Lease lease : leases) {
            if (lease != null && nowNanos - lease.endNanos > graceNanos) {
                return true;
            }
        }
        return false;
    }
}
