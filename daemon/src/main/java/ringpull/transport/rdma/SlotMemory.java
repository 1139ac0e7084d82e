package ringpull.transport.rdma;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Memory for registration with RDMA devices, mapped once and divided into slots of one chunk. It may be closed only
 * when no device or thread uses it any more. Thread-safe.
 */
final class SlotMemory implements AutoCloseable {
    /** The size of one chunk. */
    static final int SLOT_BYTES = 1 << 20;

    private final MemorySegment segment;

    private final int[] free;
    private int freeCount;
    private final Deque<BooleanSupplier> waiters = new ArrayDeque<>();

    SlotMemory(int slots) throws IOException {
        long bytes = (long) slots * SLOT_BYTES;
        this.segment = MemorySegment.ofAddress(Native.map(bytes)).reinterpret(bytes);
        this.free = new int[slots];
        for (int slot = slots - 1; slot >= 0; slot--) {
            free[freeCount++] = slot;
        }
    }

    /** Returns the native address of a direct buffer. */
    static long address(ByteBuffer buffer) {
        return MemorySegment.ofBuffer(buffer).address();
    }

    /**
     * Takes a slot for the caller's exclusive use. If none is free, returns -1, and calls the waiter once when one
     * becomes free. The waiter returns whether it can still use a slot.
     */
    synchronized int take(BooleanSupplier waiter) {
        if (freeCount == 0) {
            waiters.addLast(waiter);
            return -1;
        }
        return free[--freeCount];
    }

    /** Whether more than half of the slots are free. */
    synchronized boolean isMostlyFree() {
        return freeCount > free.length / 2;
    }

    void giveBack(int slot) {
        synchronized (this) {
            free[freeCount++] = slot;
            notifyAll();
        }
        passOn();
    }

    /** Notifies the next waiter if a slot is free. */
    void passOn() {
        BooleanSupplier next = nextWaiter();
        while (next != null && !next.getAsBoolean()) {
            next = nextWaiter();
        }
    }

    private synchronized @Nullable BooleanSupplier nextWaiter() {
        return freeCount == 0 ? null : waiters.pollFirst();
    }

    /** Waits until every slot has been released. */
    synchronized void awaitAll() throws InterruptedException {
        while (freeCount < free.length) {
            wait();
        }
    }

    long address() {
        return segment.address();
    }

    long bytes() {
        return segment.byteSize();
    }

    long address(int slot) {
        return segment.address() + (long) slot * SLOT_BYTES;
    }

    /** Returns a view of the first {@code length} bytes of a slot. */
    ByteBuffer buffer(int slot, int length) {
        return segment.asSlice((long) slot * SLOT_BYTES, length).asByteBuffer();
    }

    @Override
    public void close() {
        Native.unmap(segment.address(), segment.byteSize());
    }
}
