package ringpull.core.limits;

import io.netty.util.internal.PlatformDependent;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The memory that requests may buffer. Code reserves the size of a buffer before it allocates the buffer.
 *
 * <p>A budget is divided into shares. A reservation counts against its share and against every budget above it, so a group of
 * clients can never take more than its share from the others. Each request of the mirror has its own share, which is
 * {@link #current} on the request's threads and is closed when the request ends. Thread-safe.
 */
public final class MemoryBudget implements AutoCloseable {
    /** Three eighths of the limit for network buffers, or of a smaller heap: 96 MiB by default. It belongs to the process, as they do. */
    public static final MemoryBudget PROCESS =
            new MemoryBudget(Math.min(Runtime.getRuntime().maxMemory(), PlatformDependent.maxDirectMemory()) / 8 * 3);

    private static final ScopedValue<MemoryBudget> CURRENT = ScopedValue.newInstance();

    private final long limitBytes;
    private final @Nullable MemoryBudget parent;

    /** Reservations that do not fit yet, oldest first. All shares of a budget use the same set, which is also their lock. */
    private final Set<Reservation> waiting;

    private final Set<Reservation> granted = new HashSet<>();
    private long usedBytes;
    private boolean closed;

    /** The memory did not become free in time. The request can be retried. */
    public static final class Exhausted extends IOException {
        private Exhausted(long bytes) {
            super("the node is busy: no memory is free for a buffer of " + bytes + " bytes; try again later");
        }
    }

    public MemoryBudget(long limitBytes) {
        this(limitBytes, null, new LinkedHashSet<>());
    }

    private MemoryBudget(long limitBytes, @Nullable MemoryBudget parent, Set<Reservation> waiting) {
        this.limitBytes = limitBytes;
        this.parent = parent;
        this.waiting = waiting;
    }

    /** Returns the share of the request that this thread serves, or {@link #PROCESS} on any other thread. */
    public static MemoryBudget current() {
        return CURRENT.orElse(PROCESS);
    }

    /** Runs a task on this thread with this budget as the {@link #current} one. */
    public void run(Runnable task) {
        ScopedValue.where(CURRENT, this).run(task);
    }

    /** Returns a new share that may use this fraction of the budget. */
    public MemoryBudget share(double fraction) {
        return new MemoryBudget((long) (limitBytes * fraction), this, waiting);
    }

    public long limitBytes() {
        return limitBytes;
    }

    public long usedBytes() {
        synchronized (waiting) {
            return usedBytes;
        }
    }

    /** Reserves memory if it is free now. */
    public Optional<Reservation> tryReserve(long bytes) {
        Reservation reservation = new Reservation(bytes);
        synchronized (waiting) {
            return reservation.tryGrant() ? Optional.of(reservation) : Optional.empty();
        }
    }

    /**
     * Reserves memory, and waits for it if necessary. Reserve all that a step needs in one call: requests that wait while they
     * hold memory block each other until the timeout.
     */
    public Reservation reserve(long bytes, Duration timeout) throws Exhausted, InterruptedException {
        Reservation reservation = new Reservation(bytes);
        synchronized (waiting) {
            if (reservation.tryGrant()) {
                return reservation;
            }
            if (closed || bytes > limitBytes) {
                throw new Exhausted(bytes);
            }
            waiting.add(reservation);
        }
        boolean inTime = false;
        try {
            inTime = reservation.ready.await(timeout.toNanos(), TimeUnit.NANOSECONDS);
        } finally {
            if (!inTime) {
                reservation.close();
            }
        }
        if (!inTime) {
            throw new Exhausted(bytes);
        }
        return reservation;
    }

    /** Releases the reservations that were made directly in this share, and refuses new ones. */
    @Override
    public void close() {
        synchronized (waiting) {
            closed = true;
            List.copyOf(granted).forEach(Reservation::close);
        }
    }

    /** Reserved memory. It is released by {@link #close}, or when its share is closed. */
    public final class Reservation implements AutoCloseable {
        private final CountDownLatch ready = new CountDownLatch(1);
        private long bytes;

        private Reservation(long bytes) {
            if (bytes < 0) {
                throw new IllegalArgumentException("negative size: " + bytes);
            }
            this.bytes = bytes;
        }

        private boolean tryGrant() {
            for (MemoryBudget budget = MemoryBudget.this; budget != null; budget = budget.parent) {
                if (budget.closed || bytes > budget.limitBytes - budget.usedBytes) {
                    return false;
                }
            }
            count(bytes);
            granted.add(this);
            ready.countDown();
            return true;
        }

        private void count(long change) {
            for (MemoryBudget budget = MemoryBudget.this; budget != null; budget = budget.parent) {
                budget.usedBytes += change;
            }
        }

        /** Releases all but this many bytes, for a buffer that turned out smaller than its upper bound. */
        public void shrinkTo(long keptBytes) {
            synchronized (waiting) {
                if (keptBytes < bytes && granted.contains(this)) {
                    count(keptBytes - bytes);
                    bytes = keptBytes;
                    waiting.removeIf(Reservation::tryGrant);
                }
            }
        }

        /** May be called more than once. */
        @Override
        public void close() {
            synchronized (waiting) {
                waiting.remove(this);
                shrinkTo(0);
                granted.remove(this);
            }
        }
    }
}
