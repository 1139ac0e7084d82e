package ringpull.core.limits;

import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * The part of the daemon that a client, or a group of clients, may use: memory, and slots for work that other clients would have
 * to queue behind. A slot counts against its share and against every share above it. Thread-safe.
 */
public final class ClientShare {
    /** Downloads that run on a node at one time. */
    public static final int DOWNLOADS_MAX = 1024;

    /** Connections from a node to one origin host: the layers of several images, and some for tags and manifests. */
    public static final int ORIGIN_CONNECTIONS_MAX = 96;

    private static final int UNSTORED_READS_MAX = 32;

    /** The whole daemon. It limits no work: each kind of work has its own overall limit. */
    public static final ClientShare ALL = new ClientShare(null, 1, MemoryBudget.PROCESS);

    private static final ScopedValue<ClientShare> CURRENT = ScopedValue.newInstance();

    private final @Nullable ClientShare parent;
    private final double fraction;
    private final MemoryBudget memory;
    private final Map<Work, Semaphore> free = new EnumMap<>(Work.class);

    public enum Work {
        /** A download that the client started. It continues when the client disconnects, and keeps its slot. */
        DOWNLOAD,
        /** A connection to an origin that serves this client alone. */
        ORIGIN_CONNECTION,
        /** A response with a whole blob that does not fit into the store. It has about 3 MiB of buffers. */
        UNSTORED_FILE,
        /** Any other read of such a blob. huggingface_hub leaves a whole response unread while hf_transfer reads the ranges. */
        UNSTORED_READ,
        /** Reading and hashing stored chunks. A share may use every hash thread, but cannot queue more work than that. */
        VERIFICATION
    }

    private ClientShare(@Nullable ClientShare parent, double fraction, MemoryBudget memory) {
        this.parent = parent;
        this.fraction = fraction;
        this.memory = memory;
        for (Work work : Work.values()) {
            int slots = switch (work) {
                case DOWNLOAD -> (int) Math.round(DOWNLOADS_MAX * fraction);
                case ORIGIN_CONNECTION -> (int) Math.round(ORIGIN_CONNECTIONS_MAX * fraction);
                case UNSTORED_FILE, UNSTORED_READ -> (int) Math.ceil(UNSTORED_READS_MAX * fraction);
                case VERIFICATION -> Pools.workers();
            };
            free.put(work, new Semaphore(slots, true));
        }
    }

    /** Returns the share of the client that this thread serves, or {@link #ALL} on any other thread. */
    public static ClientShare current() {
        return CURRENT.orElse(ALL);
    }

    /** Returns a task for another thread that runs with this thread's share and memory budget. */
    public static Runnable inherit(Runnable task) {
        ClientShare share = current();
        MemoryBudget memory = MemoryBudget.current();
        return () -> ScopedValue.where(CURRENT, share).run(() -> memory.run(task));
    }

    /** Runs one request of this client. The memory that the request reserved is released when it ends. */
    public void serve(Runnable request) {
        try (MemoryBudget own = memory.share(1)) {
            ScopedValue.where(CURRENT, this).run(() -> own.run(request));
        }
    }

    /** Returns a new share that may use this fraction of this one. */
    public ClientShare share(double part) {
        return new ClientShare(this, fraction * part, memory.share(part));
    }

    public MemoryBudget memory() {
        return memory;
    }

    /** Takes a slot if one is free now. */
    public Optional<Slot> tryAcquire(Work work) {
        Slot slot = new Slot(work);
        for (ClientShare share = this; share.parent != null; share = share.parent) {
            if (!share.free(work).tryAcquire()) {
                slot.close();
                return Optional.empty();
            }
            slot.shares.add(share);
        }
        return Optional.of(slot);
    }

    /** Waits for a slot. A client waits for its own share first, so clients take turns however many requests each has. */
    public Slot acquire(Work work) throws InterruptedException {
        Slot slot = new Slot(work);
        try {
            for (ClientShare share = this; share.parent != null; share = share.parent) {
                share.free(work).acquire();
                slot.shares.add(share);
            }
        } catch (InterruptedException e) {
            slot.close();
            throw e;
        }
        return slot;
    }

    private Semaphore free(Work work) {
        return Objects.requireNonNull(free.get(work));
    }

    /** Permission for one piece of work. Any thread may close it, more than once. */
    public static final class Slot implements AutoCloseable {
        private final Work work;
        private final List<ClientShare> shares = new ArrayList<>();
        private final AtomicBoolean closed = new AtomicBoolean();

        private Slot(Work work) {
            this.work = work;
        }

        @Override
        public void close() {
            if (!closed.getAndSet(true)) {
                shares.forEach(share -> share.free(work).release());
            }
        }
    }
}
