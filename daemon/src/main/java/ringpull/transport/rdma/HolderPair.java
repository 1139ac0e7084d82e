package ringpull.transport.rdma;

import com.ibm.disni.verbs.IbvPd;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import ringpull.transport.ChunkSource;
import ringpull.transport.session.Session;

/**
 * The holder's end of a connection. It copies pieces of the requested ranges into its staging window, and leases them
 * to the reader. The window is registered in this connection's own protection domain, so no other peer can use an
 * offer.
 *
 * <p>Copying is preferred to registering the blob's file. A registration belongs to one reader's protection domain, so
 * its cost would recur for each reader, and it would pin page cache that the kernel may need to reclaim.
 */
final class HolderPair extends Pair implements ServedRange.Results {
    /** Maximum number of outstanding range requests per reader. */
    static final int RANGES_MAX = 16;

    /** Maximum number of disk tasks, including those of cancelled ranges. */
    private static final int DISK_WORKS_MAX = 4 * RANGES_MAX;

    private final ServerResources parts;
    private final InetAddress rail;
    private final long request;
    private final StagingWindow window;
    private final Handshake.Acceptance acceptance;
    private final String session;
    private final Handshake.RequestMacs macs;
    private final Ended ended;
    private final Closing closing = new Closing();
    private final Map<Integer, ServedRange> ranges = new HashMap<>();

    /** All open ranges. A cancelled range stays here until its disk reads have finished. */
    private final Set<ServedRange> open = new HashSet<>();

    private final SlotTurns turns = new SlotTurns();
    private final DiskWorkCount diskWorks = new DiskWorkCount(DISK_WORKS_MAX);
    private InetSocketAddress reader = InetSocketAddress.createUnresolved("?", 0);
    private boolean wasAsked;
    private volatile long usedAtNanos = turnNanos();
    private volatile boolean idle;

    /** Called once, when all resources of a connection have been released. */
    @FunctionalInterface
    interface Ended {
        void ended(HolderPair pair, InetSocketAddress reader, IOException why);
    }

    /**
     * @param rail the local address that the reader connected to
     * @param request the native handle of the connection request
     * @param window this connection's share of the staging memory
     */
    HolderPair(
            ServerResources parts,
            InetAddress rail,
            long request,
            StagingWindow window,
            Session session,
            Handshake.ReceivedRequest received,
            Ended ended) {
        super(parts.times());
        this.parts = parts;
        this.rail = rail;
        this.request = request;
        this.window = window;
        this.session = session.id();
        this.acceptance = new Handshake.Acceptance(session, received);
        this.macs = acceptance.macs();
        this.ended = ended;
    }

    StagingWindow window() {
        return window;
    }

    /** Returns when the connection became idle, in monotonic time, or empty if it is in use. Thread-safe. */
    Optional<Long> idleSinceNanos() {
        return idle ? Optional.of(usedAtNanos) : Optional.empty();
    }

    @Override
    CmEndpoint open() throws IOException {
        CmEndpoint endpoint;
        try {
            endpoint = new CmEndpoint();
        } catch (IOException e) {
            Native.destroyRequest(request);
            throw e;
        }
        try {
            endpoint.adopt(request);
            endpoint.retransmitWithin(times().operation());
            reader = new InetSocketAddress(endpoint.remote(), 0);
            return endpoint;
        } catch (IOException e) {
            Native.destroyRequest(request); // in case it was not adopted
            endpoint.close();
            throw e;
        }
    }

    @Override
    IbvPd domain(CmEndpoint endpoint) throws IOException {
        return window.register(endpoint, closing);
    }

    @Override
    void connect(CmEndpoint endpoint) throws IOException {
        endpoint.accept(acceptance.data(), Deadline.in(times().connect().multipliedBy(2)));
    }

    @Override
    public void received(RdmaMessage message) throws IOException {
        switch (message) {
            case RdmaMessage.Ask ask -> asked(ask);
            case RdmaMessage.Done done -> done(done);
            case RdmaMessage.Cancel cancel -> {
                ServedRange range = ranges.remove(cancel.number());
                if (range != null) {
                    end(range);
                }
            }
            case RdmaMessage.Piece _, RdmaMessage.Refuse _ ->
                throw new IOException("the reader sent a message that only a holder may send");
        }
    }

    private void asked(RdmaMessage.Ask ask) throws IOException {
        if (!MessageDigest.isEqual(macs.next(ask.blob(), ask.range()), ask.authTag())) {
            throw new IOException("a range was requested without session authentication");
        }
        wasAsked = true;
        usedAtNanos = turnNanos(); // only real reads count as use, so other messages cannot keep a window
        if (ranges.size() == RANGES_MAX || ranges.containsKey(ask.number())) {
            throw new IOException("too many ranges were requested");
        }
        if (parts.sessions().find(session).isEmpty()) {
            link().send(new RdmaMessage.Refuse(ask.number(), RdmaMessage.Reason.SESSION_OVER, ""));
            return;
        }
        if (ask.blob().equals(RdmaMessage.PING)) { // must not wait for the disk threads
            link().send(new RdmaMessage.Refuse(ask.number(), RdmaMessage.Reason.NOT_HELD, ""));
            return;
        }
        if (diskWorks.isFull()) {
            String text = "cancelled ranges are not closed yet";
            link().send(new RdmaMessage.Refuse(ask.number(), RdmaMessage.Reason.BUSY, text));
            return;
        }
        ServedRange range = new ServedRange(ask, parts.disk());
        ranges.put(ask.number(), range);
        open.add(range);
        diskWorks.begin();
        range.open(parts.source(), reader, this);
    }

    @Override
    public void opened(ServedRange range, ChunkSource.@Nullable Serving serving, @Nullable IOException failure) {
        boolean taken = order(new Order() {
            @Override
            public void run() throws IOException {
                openedNow(range, serving, failure);
            }

            @Override
            public void lapse() {
                if (serving != null) {
                    ServedRange.close(serving);
                }
            }
        });
        if (!taken && serving != null) {
            ServedRange.close(serving);
        }
        diskWorks.end();
    }

    private void openedNow(ServedRange range, ChunkSource.@Nullable Serving serving, @Nullable IOException failure)
            throws IOException {
        if (range.isOver()) {
            if (serving != null) {
                ServedRange.close(serving);
            }
        } else if (serving != null && range.bytes().end() > serving.file().sizeBytes()) {
            ServedRange.close(serving);
            refuse(
                    range,
                    RdmaMessage.Reason.FAILED,
                    "the blob has only " + serving.file().sizeBytes() + " bytes");
        } else if (serving != null) {
            range.opened(serving);
            turns.add(range);
            fillSlots();
        } else if (failure == null) {
            refuse(range, RdmaMessage.Reason.NOT_HELD, "");
        } else {
            boolean busy = failure instanceof ChunkSource.Busy;
            refuse(
                    range,
                    busy ? RdmaMessage.Reason.BUSY : RdmaMessage.Reason.FAILED,
                    String.valueOf(failure.getMessage()));
        }
    }

    private void refuse(ServedRange range, RdmaMessage.Reason reason, String text) throws IOException {
        ranges.remove(range.number());
        end(range);
        link().send(new RdmaMessage.Refuse(range.number(), reason, text));
    }

    private void fillSlots() {
        while (window.hasFree()) {
            ServedRange range = turns.next();
            if (range == null) {
                return;
            }
            int slot = window.take();
            diskWorks.begin();
            range.fill(slot, window.buffer(slot), this);
        }
    }

    @Override
    public void filled(ServedRange range, ServedRange.Fill fill, @Nullable IOException failure) {
        order(() -> filledNow(range, fill, failure));
        diskWorks.end();
    }

    private void filledNow(ServedRange range, ServedRange.Fill fill, @Nullable IOException failure) throws IOException {
        fill.filled(failure);
        for (ServedRange.Fill next = range.takeFilled(); next != null; next = range.takeFilled()) {
            IOException why = next.failure();
            if (why == null && !range.isOver()) {
                link().send(window.offer(range, next, turnNanos(), times().lease()));
                continue;
            }
            window.giveBack(next.slot());
            if (why != null && !range.isOver()) {
                refuse(range, RdmaMessage.Reason.FAILED, String.valueOf(why.getMessage()));
            }
        }
        if (range.isOffered()) {
            ranges.remove(range.number());
            close(range);
        } else if (range.isOver()) {
            closeIfSettled(range);
        }
        fillSlots();
    }

    private void done(RdmaMessage.Done done) throws IOException {
        StagingWindow.Lease lease = window.end(done.slot(), done.lease());
        usedAtNanos = turnNanos();
        parts.servedBytes().accept(rail, lease.length());
        fillSlots();
    }

    /** Cancels a range, and closes it if no disk read is in progress. */
    private void end(ServedRange range) {
        range.cancel();
        closeIfSettled(range);
    }

    private void closeIfSettled(ServedRange range) {
        if (range.isSettled()) {
            close(range);
        }
    }

    private void close(ServedRange range) {
        open.remove(range);
        range.close();
    }

    @Override
    public void fetched(int token) throws IOException {
        throw new IOException("a READ was completed that was not posted");
    }

    @Override
    void tick(long nowNanos) throws IOException {
        if (window.isOverdue(nowNanos, 2 * times().operation().toNanos())) {
            throw new IOException("the reader kept an offer beyond its lease");
        }
        boolean nothing = isIdle();
        Duration unusedMax = wasAsked ? times().idle().multipliedBy(2) : times().stall();
        if (nothing && nowNanos - usedAtNanos > unusedMax.toNanos()) {
            throw new IOException(wasAsked ? "idle timeout" : "no range was requested");
        }
        idle = nothing && wasAsked;
    }

    @Override
    boolean isIdle() {
        return ranges.isEmpty() && window.isUnused();
    }

    @Override
    void broke(IOException why) {
        open.forEach(ServedRange::cancel);
    }

    @Override
    void unlinked() {
        closing.close();
    }

    @Override
    void closed(IOException why) {
        open.forEach(ServedRange::cancel);
        diskWorks.awaitNone(); // the window cannot be reused while a disk thread may still write to it
        open.forEach(ServedRange::close);
        ended.ended(this, reader, why);
    }

    /** Counts the running and queued disk tasks of one connection. Thread-safe. */
    private static final class DiskWorkCount {
        private final int max;
        private int underWay;

        /**
         * @param max the number of tasks at which new ranges are refused
         */
        DiskWorkCount(int max) {
            this.max = max;
        }

        synchronized boolean isFull() {
            return underWay >= max;
        }

        synchronized void begin() {
            underWay++;
        }

        synchronized void end() {
            underWay--;
            notifyAll();
        }

        /** Waits uninterruptibly until no task is left. */
        synchronized void awaitNone() {
            boolean interrupted = false;
            while (underWay > 0) {
                try {
                    wait();
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /**
     * Assigns the free slots of one window to ranges, round-robin. A range may use all slots if it is the only one, and
     * otherwise at most half. Used by one thread.
     */
    private static final class SlotTurns {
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
}
