package ringpull.transport.rdma;

import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.transport.TransferException;

/**
 * A range read in progress. The connection's thread adds pieces as their READs complete, and the reading thread takes
 * them in the same order. In between, this object owns their slots of receive memory.
 */
final class RdmaRead {
    /**
     * Limit on the pieces in flight or queued here, so that a slow disk cannot use up all receive memory. While most of that memory
     * is free, the limit is the holder's whole window. Offers then seldom wait for space, which saves a wake-up for each piece.
     */
    static final int SHARE_SLOTS = 4;

    private final Digest blob;
    private final ByteRange range;
    private final SlotMemory memory;
    private final Deque<ReceivedPiece> received = new ArrayDeque<>();
    private @Nullable TransferException failure;
    private boolean cancelled;
    private int takenSlots;
    private boolean begun;

    /** The offset of the next expected offer. Connection thread only. */
    private long offeredEnd;

    /** The number of pieces offered but not yet received, and a refusal that followed them. Connection thread only. */
    private int underWayPieces;

    private @Nullable TransferException refusal;

    /** A received piece in a slot. The thread that takes it must release the slot. */
    record ReceivedPiece(int slot, long offset, int length) {}

    RdmaRead(Digest blob, ByteRange range, SlotMemory memory) {
        this.blob = blob;
        this.range = range;
        this.memory = memory;
        this.offeredEnd = range.offset();
    }

    Digest blob() {
        return blob;
    }

    ByteRange range() {
        return range;
    }

    /**
     * Records an offer if it is the next piece and has the full size, and returns whether it did. The size check
     * prevents a holder from trickling bytes.
     */
    boolean accepts(RdmaMessage.Piece piece) {
        boolean next = piece.offset() == offeredEnd
                && piece.length() > 0
                && piece.length() == Math.min(SlotMemory.SLOT_BYTES, range.end() - offeredEnd);
        if (next) {
            offeredEnd += piece.length();
            underWayPieces++;
        }
        return next;
    }

    /** Records that the holder refused the rest. The read fails once the pieces already offered are settled. */
    void refuse(TransferException why) {
        if (underWayPieces == 0) {
            fail(why);
        } else {
            refusal = why;
        }
    }

    /** Records that an offered piece was received or dropped. */
    void settle() {
        underWayPieces--;
        TransferException why = refusal;
        if (underWayPieces == 0 && why != null) {
            fail(why);
        }
    }

    /** Whether all of the range was offered. */
    boolean isOffered() {
        return offeredEnd == range.end();
    }

    /** Reserves space for one more piece. Returns false if the limit is reached or the read has ended. */
    synchronized boolean reserve() {
        int limit = memory.isMostlyFree() ? StagingWindow.SLOTS : SHARE_SLOTS;
        if (takenSlots >= limit || isOver()) {
            return false;
        }
        takenSlots++;
        return true;
    }

    synchronized void unreserve() {
        takenSlots--;
    }

    /** Whether the read was cancelled or has failed. */
    synchronized boolean isOver() {
        return cancelled || failure != null;
    }

    /** Queues a received piece, for which space was reserved. */
    synchronized void deliver(ReceivedPiece piece) {
        if (isOver()) {
            memory.giveBack(piece.slot);
        } else {
            received.addLast(piece);
            notifyAll();
        }
    }

    /** Fails the read. The reading thread gets the exception after the pieces that are already queued. */
    synchronized void fail(TransferException why) {
        if (failure == null) {
            failure = why;
            notifyAll();
        }
    }

    /** Waits for the next piece. */
    synchronized ReceivedPiece take() throws TransferException, InterruptedException {
        while (received.isEmpty()) {
            TransferException why = failure;
            if (why != null) {
                throw why;
            }
            wait();
        }
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        begun = true;
        return received.removeFirst();
    }

    /** Whether the reading thread has taken any piece. */
    synchronized boolean isBegun() {
        return begun;
    }

    /** Releases the slot of a piece that the reading thread has finished with. */
    void consumed(ReceivedPiece piece) {
        unreserve();
        memory.giveBack(piece.slot);
    }

    /** Cancels the read, and releases the slots of the queued pieces. */
    synchronized void cancel() {
        cancelled = true;
        received.forEach(piece -> memory.giveBack(piece.slot));
        received.clear();
    }
}
