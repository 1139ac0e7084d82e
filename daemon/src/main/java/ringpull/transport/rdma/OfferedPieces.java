package ringpull.transport.rdma;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Iterator;
import java.util.Map;
import java.util.function.BooleanSupplier;
import ringpull.transport.TransferException;

/**
 * The pieces that a holder has offered on one connection. Each piece is read when there is space for it, and its lease
 * is then released. Used by the connection's thread, except for {@link #areLeft}.
 */
final class OfferedPieces {
    private final InetSocketAddress holder;
    private final ReceiveKeys keys;
    private final SlotMemory receiveSlots;
    private final Duration operation;
    private final Deque<Offer> offers = new ArrayDeque<>();
    private final Map<Integer, Fetch> fetches = new HashMap<>();

    /** The number of pieces that were offered and not yet released. */
    private int lentPieces;

    private boolean waitsForMemory;
    private volatile boolean left;

    private record Offer(RdmaRead read, RdmaMessage.Piece piece, long leaseEndNanos) {}

    private record Fetch(RdmaRead read, RdmaMessage.Piece piece, int slot) {}

    /**
     * @param operation timeout for one RDMA READ
     */
    OfferedPieces(InetSocketAddress holder, ReceiveKeys keys, SlotMemory receiveSlots, Duration operation) {
        this.holder = holder;
        this.keys = keys;
        this.receiveSlots = receiveSlots;
        this.operation = operation;
    }

    /** Counts a newly offered piece. Throws if the holder offers more than a window can hold. */
    void lend() throws IOException {
        if (++lentPieces > StagingWindow.SLOTS) {
            throw new IOException("the holder offered more than one window at a time");
        }
    }

    void add(RdmaRead read, RdmaMessage.Piece piece, long leaseEndNanos) {
        offers.addLast(new Offer(read, piece, leaseEndNanos));
    }

    /** Releases the lease on a piece. */
    void release(Link link, RdmaMessage.Piece piece) throws IOException {
        lentPieces--;
        link.send(new RdmaMessage.Done(piece.number(), piece.slot(), piece.lease()));
    }

    /**
     * Posts READs for all offered pieces that there is space for.
     *
     * @param memoryIsFree if the receive memory is exhausted, called once when a slot becomes free
     */
    void fetch(Link link, long nowNanos, BooleanSupplier memoryIsFree) throws IOException {
        left = !offers.isEmpty(); // set before checking for space, so that a thread that frees some sees it
        fetchOffers(link, nowNanos, memoryIsFree);
        left = !offers.isEmpty();
    }

    private void fetchOffers(Link link, long nowNanos, BooleanSupplier memoryIsFree) throws IOException {
        Iterator<Offer> each = offers.iterator();
        while (each.hasNext()) {
            Offer offer = each.next();
            RdmaRead read = offer.read;
            if (!read.isOver() && offer.leaseEndNanos - nowNanos < operation.toNanos()) {
                read.fail(new TransferException.Unreachable(holder
                        + ": its offer expired before there was buffer space for " + offer.piece.length() + " bytes"));
            }
            if (read.isOver()) {
                each.remove();
                read.settle();
                release(link, offer.piece);
            } else if (!link.canRead() || waitsForMemory) {
                return;
            } else if (read.reserve()) {
                int slot = receiveSlots.take(memoryIsFree);
                if (slot < 0) {
                    read.unreserve();
                    waitsForMemory = true;
                    return;
                }
                each.remove();
                fetches.put(slot, new Fetch(read, offer.piece, slot));
                link.read(receiveSlots.address(slot), keys.lend(slot), offer.piece, slot);
            }
        }
    }

    /** Records that receive memory was freed, so that the next {@link #fetch} tries to take a slot again. */
    void pollForMemory() {
        waitsForMemory = false;
    }

    /** Handles the completion of the READ into this slot. */
    void fetched(Link link, int slot) throws IOException {
        Fetch fetch = fetches.remove(slot);
        if (fetch == null) {
            throw new IOException("a READ was completed twice");
        }
        keys.takeBack(slot);
        release(link, fetch.piece);
        fetch.read.deliver(new RdmaRead.ReceivedPiece(fetch.slot, fetch.piece.offset(), fetch.piece.length()));
        fetch.read.settle();
    }

    /** Whether any offered pieces are waiting for space. Thread-safe. */
    boolean areLeft() {
        return left;
    }

    boolean hasOffers() {
        return !offers.isEmpty();
    }

    boolean isIdle() {
        return offers.isEmpty() && fetches.isEmpty();
    }

    /** Fails every read that has a piece on offer or in flight. */
    void fail(TransferException why) {
        offers.forEach(offer -> offer.read.fail(why));
        fetches.values().forEach(fetch -> fetch.read.fail(why));
    }

    /** Frees the slots of outstanding READs. Must be called only when the device can no longer write to them. */
    void giveMemoryBack() {
        fetches.values().forEach(fetch -> receiveSlots.giveBack(fetch.slot));
    }
}
