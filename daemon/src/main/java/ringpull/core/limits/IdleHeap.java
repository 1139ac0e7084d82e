package ringpull.core.limits;

import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/** Shrinks the heap when the process is idle, or when it has grown much. The JVM would otherwise keep the memory until the heap is full again. */
public final class IdleHeap implements AutoCloseable {
    private static final Duration PERIOD = Duration.ofSeconds(2);

    static final int POLLS_PER_IDLE_CHECK = 15;

    /** The serial collector grows the heap to its limit before it collects old objects, and a long list leaves many. */
    private static final long BUSY_BYTES_MIN = 256 << 20;

    /** Less is not worth the pause. */
    private static final long GROWTH_BYTES_MIN = 4 << 20;

    private final BooleanSupplier isBusy;
    private final LongSupplier heapBytes;
    private final Runnable collect;
    private final Periodic timer = Periodic.platform("idle-heap");
    private long keptBytes;
    private long polls;

    IdleHeap(BooleanSupplier isBusy, LongSupplier heapBytes, Runnable collect) {
        this.isBusy = isBusy;
        this.heapBytes = heapBytes;
        this.collect = collect;
        this.keptBytes = heapBytes.getAsLong();
    }

    public static IdleHeap start(BooleanSupplier isBusy) {
        IdleHeap heap = new IdleHeap(isBusy, Runtime.getRuntime()::totalMemory, System::gc);
        heap.timer.start(PERIOD, heap::poll);
        return heap;
    }

    /** For the services beside the daemon, whose heaps are so small that a collection delays no request noticeably. */
    public static IdleHeap start() {
        return start(() -> false);
    }

    void poll() {
        boolean isIdle = ++polls % POLLS_PER_IDLE_CHECK == 0 && !isBusy.getAsBoolean();
        if (heapBytes.getAsLong()
                >= (isIdle ? keptBytes + GROWTH_BYTES_MIN : Math.max(BUSY_BYTES_MIN, keptBytes + keptBytes / 8))) {
            collect.run();
            keptBytes = heapBytes.getAsLong();
        }
    }

    @Override
    public void close() {
        timer.close();
    }
}
