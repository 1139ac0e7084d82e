package ringpull.transport.rdma;

import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/**
 * Assigns the free slots of one window to ranges, round-robin. A range may use all slots if it is the only one, and
 * otherwise at most half. Used by one thread.
 */
final class SlotTurns {
    private final Deque<ServedRange> ranges = new ArrayDeque<>();

    void add(ServedRange range) {
        ranges.addLast(range);
    }

    /** Returns the range that gets the next free slot, or null if none is eligible. */
    @Nullable
    ServedRange next() {
        int passed = 0;
        while (passed < ranges.size()) {
            ServedRange range = ranges.removeFirst();
            if (range.isOver() || !range.wantsSlot()) {
                continue; // needs no more slots, so it leaves the queue
            }
            ranges.addLast(range);
            if (ranges.size() == 1 || range.slots() < StagingWindow.SLOTS / 2) {
                return range;
            }
            passed++;
        }
        return null;
    }
}
