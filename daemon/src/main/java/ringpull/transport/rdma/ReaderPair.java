package ringpull.transport.rdma;

import com.ibm.disni.verbs.IbvPd;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.ByteRange;
import ringpull.transport.TransferException;
import ringpull.transport.session.HolderSessions;

/**
 * The reader's end of an RDMA connection. It requests ranges, reads the offered pieces, and releases their leases.
 *
 * <p>An RDMA READ needs registered memory at both ends, and the holder's process does not learn when it has completed. So the reader
 * cannot just read a blob's file. It sends {@code Ask}, with a MAC from its session. The {@link HolderPair} copies a part of the range
 * into its staging window, and offers it as a {@code Piece} for a limited time, the <em>lease</em>. {@link OfferedPieces} reads the
 * piece when a receive slot is free, and sends {@code Done}, after which the holder can reuse that memory. The pieces of cancelled
 * reads are released too, or they would fill the window.
 *
 * <p>One timeout could not tell a busy holder from a dead route. So a reader that waits for offers pings a silent holder. If the
 * silence lasts, the connection fails. If the holder answers but offers nothing, only the requested reads fail, and the connection
 * stays.
 *
 * <p>A connection ends in two steps. {@link #broke} fails all reads at once, so that they can fall back. The device may still write
 * into the slots of outstanding READs, so these are freed only in {@link #unlinked}, after the queue pair has been destroyed.
 *
 * <p>The connection's thread owns the state (see {@link Pair}). Calls from other threads, such as {@link #submit}, queue a task for it.
 * See docs/design/decisions.md#disks-and-transports.
 */
final class ReaderPair extends Pair implements RdmaPath.Connection {
    /** Maximum number of outstanding range requests, which leaves one for a ping. Further ones are queued here. */
    private static final int ASKED_RANGES_MAX = HolderPair.RANGES_MAX - 1;

    /** The request number of a ping. Those of ranges start at 1. */
    private static final int PING_NUMBER = 0;

    private final Rail rail;
    private final InetSocketAddress holder;
    private final Route route;
    private final SlotMemory receiveSlots;
    private final HolderSessions.Held session;
    private final Handshake.Request request;
    private final Consumer<ReaderPair> gone;
    private final CompletableFuture<ReaderPair> ready = new CompletableFuture<>();
    private final Map<Integer, RdmaRead> active = new HashMap<>();
    private final Deque<RdmaRead> waiting = new ArrayDeque<>();
    private final ReceiveKeys keys;
    private final OfferedPieces pieces;
    private Handshake.@Nullable RequestMacs macs;
    private int numbers;
    private volatile boolean ended;
    private volatile @Nullable IOException failure;
    private boolean retired;
    private boolean pinging;
    private long usedAtNanos = turnNanos();
    private long tickedAtNanos = usedAtNanos;

    /** How long reads have waited for any message, and how long for an offer. */
    private long silentNanos;

    private long starvedNanos;
    private Deadline deadline;

    /**
     * @param gone called once when all of its resources have been released
     */
    ReaderPair(
            Rail rail,
            InetSocketAddress holder,
            Route route,
            SlotMemory receiveSlots,
            HolderSessions.Held session,
            RdmaTimes times,
            Consumer<ReaderPair> gone) {
        super(times);
        this.rail = rail;
        this.holder = holder;
        this.route = route;
        this.receiveSlots = receiveSlots;
        this.keys = new ReceiveKeys(rail, receiveSlots);
        this.pieces = new OfferedPieces(holder, keys, receiveSlots, times.operation());
        this.session = session;
        this.request = new Handshake.Request(session.session());
        this.gone = gone;
        this.deadline = Deadline.in(times.connect());
    }

    /**
     * Waits until the connection is established or has failed. The connection's thread cannot always keep its deadline:
     * soft iWARP connects within the system call, which takes minutes on a dead fabric.
     */
    ReaderPair awaitReady() throws IOException, InterruptedException {
        long millis = times().connect().toMillis();
        try {
            return ready.get(millis, TimeUnit.MILLISECONDS);
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IOException why ? why : new IOException(e);
        } catch (TimeoutException e) {
            end("established too late");
            throw new IOException("no answer within " + millis + " ms", e);
        }
    }

    /** Whether the holder has rejected this connection's session. */
    boolean isSessionRefused() {
        return session.isRefused();
    }

    Rail rail() {
        return rail;
    }

    @Override
    public Route route() {
        return route;
    }

    @Override
    public boolean isOpen() {
        return !ended && !isSessionRefused();
    }

    @Override
    public Optional<IOException> failure() {
        return Optional.ofNullable(failure);
    }

    @Override
    public void retire() {
        order(() -> retired = true);
    }

    /** Submits a read. Returns false if the connection has ended. */
    boolean submit(RdmaRead read) {
        return order(new Order() {
            @Override
            public void run() throws IOException {
                waiting.addLast(read);
                askMore();
            }

            @Override
            public void lapse() {
                waiting.addLast(read);
            }
        });
    }

    /** Called when the reading thread has released a slot, which may free space for a waiting offer. */
    void consumed() {
        if (pieces.areLeft()) {
            order(this::fetch);
        }
    }

    /** Called when the reading thread has cancelled a read, so that its offers are released. */
    void cancelled() {
        order(this::fetch);
    }

    @Override
    CmEndpoint open() throws IOException {
        deadline = Deadline.in(times().connect());
        CmEndpoint endpoint = new CmEndpoint();
        try {
            endpoint.setTrafficClass(rail.trafficClass());
            endpoint.retransmitWithin(times().operation());
            endpoint.resolve(route.rail(), route.target(), deadline);
            return endpoint;
        } catch (IOException e) {
            endpoint.close();
            throw e;
        }
    }

    @Override
    IbvPd domain(CmEndpoint endpoint) throws IOException {
        return keys.domain(endpoint);
    }

    @Override
    void connect(CmEndpoint endpoint) throws IOException {
        byte[] acceptance;
        try {
            acceptance = endpoint.connect(request.data(), deadline);
        } catch (CmEndpoint.Rejected e) {
            if (e.why().filter(Handshake.Rejection.UNKNOWN::equals).isPresent()) {
                session.refuse();
            }
            throw e;
        }
        macs = request.accepted(acceptance)
                .orElseThrow(() -> new IOException("the server failed session authentication"));
        session.work();
        ping(); // the holder closes a new connection on which nothing is requested
        ready.complete(this);
    }

    private void ping() throws IOException {
        Handshake.RequestMacs ours = macs;
        if (ours != null && !pinging) {
            pinging = true;
            ByteRange range = new ByteRange(0, 1);
            link().send(new RdmaMessage.Ask(PING_NUMBER, RdmaMessage.PING, range, ours.next(RdmaMessage.PING, range)));
        }
    }

    private void askMore() throws IOException {
        Handshake.RequestMacs ours = macs;
        long nowNanos = turnNanos();
        while (ours != null && active.size() < ASKED_RANGES_MAX && !waiting.isEmpty()) {
            RdmaRead next = waiting.removeFirst();
            if (!next.isOver()) {
                usedAtNanos = nowNanos;
                active.put(++numbers, next);
                link().send(new RdmaMessage.Ask(
                        numbers, next.blob(), next.range(), ours.next(next.blob(), next.range())));
            }
        }
    }

    @Override
    public void received(RdmaMessage message) throws IOException {
        silentNanos = 0;
        switch (message) {
            case RdmaMessage.Piece piece -> offered(piece);
            case RdmaMessage.Refuse refusal when refusal.number() == PING_NUMBER -> pinging = false;
            case RdmaMessage.Refuse refusal -> refused(refusal);
            case RdmaMessage.Ask _, RdmaMessage.Done _, RdmaMessage.Cancel _ ->
                throw new IOException("the holder sent a message that only a reader may send");
        }
    }

    private void offered(RdmaMessage.Piece piece) throws IOException {
        pieces.lend();
        RdmaRead read = active.get(piece.number());
        if (read == null) {
            pieces.release(link(), piece); // the read was cancelled while this offer was in flight
            return;
        }
        long nowNanos = turnNanos();
        if (!read.accepts(piece)) {
            throw new IOException("the holder offered data out of order");
        }
        starvedNanos = 0;
        long leaseMillis = Math.clamp(piece.leaseMillis(), 0, times().lease().toMillis());
        pieces.add(read, piece, nowNanos + TimeUnit.MILLISECONDS.toNanos(leaseMillis));
        if (read.isOffered()) {
            active.remove(piece.number());
            askMore();
        }
        fetch();
    }

    private void refused(RdmaMessage.Refuse refusal) throws IOException {
        RdmaRead read = active.remove(refusal.number());
        if (read != null) {
            if (refusal.reason() == RdmaMessage.Reason.SESSION_OVER) {
                session.refuse();
            }
            read.refuse(
                    switch (refusal.reason()) {
                        case NOT_HELD -> new TransferException.NotHeld(holder + " does not hold " + read.blob());
                        case BUSY -> new TransferException.Busy(holder + ": " + refusal.text());
                        case FAILED ->
                            new TransferException.Unreachable(holder + " aborted the transfer: " + refusal.text());
                        case SESSION_OVER -> new TransferException.Unreachable(holder + " ended the session");
                    });
            askMore();
        }
    }

    private void fetch() throws IOException {
        pieces.fetch(link(), turnNanos(), this::memoryIsFree);
    }

    private boolean memoryIsFree() {
        return order(() -> {
            pieces.pollForMemory();
            fetch();
            receiveSlots.passOn();
        });
    }

    @Override
    public void fetched(int token) throws IOException {
        pieces.fetched(link(), token);
        fetch();
    }

    @Override
    void tick(long nowNanos) throws IOException {
        watchHolder(Math.min(nowNanos - tickedAtNanos, Link.POLL_NANOS_MAX));
        tickedAtNanos = nowNanos;
        for (Map.Entry<Integer, RdmaRead> each : List.copyOf(active.entrySet())) {
            if (each.getValue().isOver()) {
                active.remove(each.getKey());
                link().send(new RdmaMessage.Cancel(each.getKey()));
            }
        }
        askMore();
        if (pieces.hasOffers()) {
            fetch();
        }
        if (isIdle() && retired) {
            throw new IOException("no longer used");
        }
        if (isIdle() && nowNanos - usedAtNanos > times().idle().toNanos()) {
            throw new IOException("not used for " + times().idle().toSeconds() + " s");
        }
    }

    /**
     * Distinguishes a busy holder, which answers a ping and keeps its connection, from a dead route. Over iWARP, a SEND
     * completes before the other end has received it, so silence is the only sign of the latter.
     */
    private void watchHolder(long elapsedNanos) throws IOException {
        Duration stall = times().stall();
        // While pieces are on offer, the holder may be waiting for this node to release them.
        boolean waits = !active.isEmpty() && pieces.isIdle();
        silentNanos = waits ? silentNanos + elapsedNanos : 0;
        starvedNanos = waits ? starvedNanos + elapsedNanos : 0;
        if (pinging && silentNanos > stall.toNanos()) {
            throw new RdmaTimeout("no message for " + stall.toMillis() + " ms");
        }
        if (silentNanos > stall.toNanos() / 4) {
            ping();
        }
        if (starvedNanos > 2 * stall.toNanos()) {
            starvedNanos = 0;
            String message = holder + " offered nothing for " + 2 * stall.toMillis() + " ms";
            active.values().forEach(read -> read.fail(new TransferException.Unreachable(message)));
        }
    }

    @Override
    boolean isIdle() {
        return active.isEmpty() && waiting.isEmpty() && pieces.isIdle();
    }

    @Override
    void unlinked() {
        keys.close();
        pieces.giveMemoryBack();
    }

    /**
     * Fails all reads at once, so that they can fall back. READs in flight keep their slots until {@link #unlinked}.
     */
    @Override
    void broke(IOException why) {
        if (!ended) {
            failure = isIdle() && !(why instanceof RdmaTimeout) ? null : why;
            ended = true;
            ready.completeExceptionally(why);
        }
        TransferException broken =
                new TransferException.Unreachable(holder + " cannot be read from: " + why.getMessage(), why);
        active.values().forEach(read -> read.fail(broken));
        waiting.forEach(read -> read.fail(broken));
        pieces.fail(broken);
    }

    @Override
    void closed(IOException why) {
        broke(why); // fails reads submitted since, and covers a connection that was never established
        gone.accept(this);
    }
}
