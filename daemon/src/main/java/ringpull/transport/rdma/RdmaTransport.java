package ringpull.transport.rdma;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedByInterruptException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.function.ObjLongConsumer;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.config.AddressRange;
import ringpull.transport.FallbackTransport;
import ringpull.transport.ReadSink;
import ringpull.transport.TransferException;
import ringpull.transport.Transport;
import ringpull.transport.session.HolderSessions;

/**
 * Reads ranges with RDMA READs into this node's receive memory. As in other transports, a holder is identified by the
 * address of its data port; its session lists its RDMA addresses. A rail is a local address on an RDMA device. There is
 * one connection to each holder, and the holders are spread over the rails. One adapter is faster than a node can store a
 * blob, and each connection pins 8 MiB of the holder's memory.
 */
public final class RdmaTransport implements Transport {
    /** The value of {@link #name}. */
    public static final String NAME = "rdma";

    /** Maximum number of paths, each with one connection. The least recently used one is closed. */
    private static final int PATHS_MAX = 64;

    private static final Duration CLOSE_WAIT_MAX = Duration.ofSeconds(10);

    private final HolderSessions sessions;
    private final ObjLongConsumer<InetAddress> fetchedBytes;
    private final RdmaTimes times;
    private final SlotMemory receiveSlots;
    private final SequencedMap<InetSocketAddress, RdmaPath<ReaderPair>> paths = new LinkedHashMap<>(16, 0.75f, true);
    private final Set<ReaderPair> pairs = new HashSet<>();
    private volatile boolean closed;

    /** The rails for new connections. Each of them is also in {@link #opened}. */
    private final Map<InetAddress, Working> rails = new HashMap<>();

    /** All open rails. Its lock is taken before this object's, and keeps slow native calls from delaying reads. */
    private final List<Rail> opened = new ArrayList<>();

    private record Working(Rail rail, Route.Start start) {}

    /** Returns the number of receive slots for this much pinned memory. The {@link RdmaServer} uses the rest. */
    public static int receiveSlotCount(long memoryBytes) {
        return (int) (memoryBytes / 4 / SlotMemory.SLOT_BYTES);
    }

    /**
     * Creates a transport without rails; see {@link #addRail}.
     *
     * @param slots the number of 1 MiB slots of receive memory, all of which is pinned
     * @param maxWait timeout for connecting, and for one READ
     * @param spin maximum time that a thread busy-polls for completions before it sleeps; zero disables this
     * @param fetchedBytes called with the rail's address and the size of each piece received
     * @throws IOException if RDMA is not available
     */
    public RdmaTransport(
            int slots,
            HolderSessions sessions,
            Duration maxWait,
            Duration spin,
            ObjLongConsumer<InetAddress> fetchedBytes)
            throws IOException {
        this(slots, sessions, fetchedBytes, RdmaTimes.of(maxWait, spin));
    }

    RdmaTransport(int slots, HolderSessions sessions, ObjLongConsumer<InetAddress> fetchedBytes, RdmaTimes times)
            throws IOException {
        RdmaSupport.check();
        this.sessions = sessions;
        this.fetchedBytes = fetchedBytes;
        this.times = times;
        this.receiveSlots = new SlotMemory(slots);
    }

    /**
     * Uses this rail from now on. If it is in use already, it is opened again only after its device was removed.
     *
     * @param subnet a local address on an RDMA device, with the length of its network's prefix
     * @param position its index among this node's rails, including those that are down
     * @param trafficClass for its connections; 0 keeps the host's default
     * @throws IOException if the address is not on an RDMA device, or the memory cannot be pinned
     */
    public void addRail(AddressRange subnet, int position, int trafficClass) throws IOException {
        synchronized (opened) {
            if (closed) {
                throw new IOException("the transport was closed");
            }
            Rail rail = rail(subnet.address());
            if (rail == null || rail.isRemoved()) {
                rail = new Rail(subnet.address(), trafficClass, receiveSlots);
                opened.add(rail);
            }
            synchronized (this) {
                rails.put(subnet.address(), new Working(rail, new Route.Start(subnet, position)));
            }
        }
    }

    private synchronized @Nullable Rail rail(InetAddress address) {
        Working working = rails.get(address);
        return working == null ? null : working.rail;
    }

    /** Ends the connections on all other rails. Such a rail is closed by the first call after they have gone. */
    public void retainRails(Set<InetAddress> addresses) {
        synchronized (opened) {
            Set<Rail> unused = new HashSet<>(opened);
            synchronized (this) {
                rails.keySet().retainAll(addresses);
                rails.values().forEach(working -> unused.remove(working.rail));
                pairs.stream()
                        .filter(pair -> unused.contains(pair.rail()))
                        .forEach(pair -> pair.end("the rail is down"));
                pairs.forEach(pair -> unused.remove(pair.rail()));
            }
            opened.removeAll(unused);
            unused.forEach(Rail::close);
        }
    }

    @Override
    public String name() {
        return NAME;
    }

    /** Returns this transport with the condition for its use. It serves the same ranges as TCP, so its refusals are final. */
    public FallbackTransport.Preferred preferred() {
        return new FallbackTransport.Preferred(this, (holder, _, _) -> isReady(holder), true);
    }

    /** Whether there is a connection to this holder. If not, one is made in the background; see {@link RdmaTimes#grace}. */
    boolean isReady(InetSocketAddress holder) {
        try {
            return sessions.offersRdma(holder) && path(holder).isReady();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    @Override
    public void read(InetSocketAddress holder, Digest blob, ByteRange range, ReadSink to)
            throws TransferException, InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        if (range.length() == 0) {
            return;
        }
        RdmaPath<ReaderPair> path = path(holder);
        RdmaRead read = new RdmaRead(blob, range, receiveSlots);
        ReaderPair pair = submit(path, holder, read);
        try {
            deliver(pair, read, to);
        } catch (TransferException.Unreachable e) {
            if (!pair.isSessionRefused() || read.isBegun()) {
                throw e;
            }
            // The holder may end the session at any time. Retry once with a new one.
            RdmaRead again = new RdmaRead(blob, range, receiveSlots);
            pair = submit(path, holder, again);
            deliver(pair, again, to);
        }
        path.succeeded(pair);
    }

    private ReaderPair submit(RdmaPath<ReaderPair> path, InetSocketAddress holder, RdmaRead read)
            throws TransferException, InterruptedException {
        ReaderPair pair = path.connection(times.connect().multipliedBy(2)); // enough to get past one dead route
        if (!pair.submit(read)) {
            throw new TransferException.Unreachable(holder + " closed the connection");
        }
        return pair;
    }

    private void deliver(ReaderPair pair, RdmaRead read, ReadSink to) throws TransferException, InterruptedException {
        long at = read.range().offset();
        try {
            while (at < read.range().end()) {
                RdmaRead.ReceivedPiece piece = read.take();
                try {
                    deliver(to, at, receiveSlots.buffer(piece.slot(), piece.length()));
                } finally {
                    read.consumed(piece);
                    pair.consumed();
                }
                at += piece.length();
                fetchedBytes.accept(pair.route().rail(), piece.length());
            }
        } finally {
            if (at < read.range().end()) {
                read.cancel();
                pair.cancelled();
            }
        }
    }

    private static void deliver(ReadSink to, long offset, ByteBuffer bytes)
            throws TransferException, InterruptedException {
        try {
            to.write(offset, bytes);
        } catch (ClosedByInterruptException e) {
            boolean _ = Thread.interrupted();
            throw new InterruptedException("while writing received data");
        } catch (IOException | RuntimeException e) {
            throw new TransferException.SinkFailed("could not write at byte " + offset + ": " + e.getMessage(), e);
        }
    }

    private synchronized RdmaPath<ReaderPair> path(InetSocketAddress holder) {
        RdmaPath<ReaderPair> path = paths.computeIfAbsent(
                holder,
                _ -> new RdmaPath<>(
                        holder,
                        new HolderConnector(holder),
                        times.grace(),
                        search -> Thread.ofVirtual().name("rdma-connect").start(search),
                        System::nanoTime));
        if (closed) {
            path.close();
        }
        if (paths.size() > PATHS_MAX) {
            paths.pollFirstEntry().getValue().close();
        }
        return path;
    }

    /** Tries failed routes again in the background, once their backoff has elapsed. Should be called periodically. */
    public synchronized void retry() {
        paths.values().forEach(RdmaPath::retry);
    }

    @Override
    public synchronized Map<InetSocketAddress, String> faults() {
        Map<InetSocketAddress, String> faults = new HashMap<>();
        paths.forEach((holder, path) -> path.fault().ifPresent(cause -> faults.put(holder, cause)));
        return faults;
    }

    /** Returns the cause if this rail reaches no holder, and fails for several. With only one, the fault may be the holder's. */
    public synchronized Optional<String> fault(InetAddress rail) {
        return paths.values().stream().anyMatch(path -> path.uses(rail))
                ? Optional.empty()
                : paths.values().stream()
                        .flatMap(path -> path.fault(rail).stream())
                        .skip(1)
                        .findFirst();
    }

    private synchronized List<Route.Start> starts() {
        return rails.values().stream().map(Working::start).toList();
    }

    private final class HolderConnector implements RdmaPath.Connector<ReaderPair> {
        private final InetSocketAddress holder;

        HolderConnector(InetSocketAddress holder) {
            this.holder = holder;
        }

        private HolderSessions.Held session() throws TransferException, InterruptedException {
            if (closed || !sessions.offersRdma(holder)) {
                throw new TransferException.Unreachable("one of the two nodes has stopped using RDMA");
            }
            return sessions.get(holder);
        }

        @Override
        public List<Route> routes() throws TransferException, InterruptedException {
            List<Route> routes = Route.all(starts(), session().session().rdma());
            if (routes.isEmpty()) {
                throw new TransferException.Unreachable("one of the two nodes has no working adapter");
            }
            return routes;
        }

        @Override
        public ReaderPair connect(Route route) throws IOException, TransferException, InterruptedException {
            HolderSessions.Held session = session();
            try {
                return connect(route, session);
            } catch (TransferException.Unreachable e) {
                if (!session.hasWorked()) {
                    throw e;
                }
                // The holder no longer knows the session, for example after a restart. Retry with a new one.
                return connect(route, session());
            }
        }

        private ReaderPair connect(Route route, HolderSessions.Held session)
                throws IOException, TransferException, InterruptedException {
            try {
                return start(holder, route, session).awaitReady();
            } catch (CmEndpoint.Rejected e) {
                throw e.why().orElseThrow(() -> e) == Handshake.Rejection.BUSY
                        ? new TransferException.Busy(holder + " has too many RDMA connections already")
                        : new TransferException.Unreachable(String.valueOf(e.getMessage()), e);
            }
        }
    }

    private synchronized ReaderPair start(InetSocketAddress holder, Route route, HolderSessions.Held session)
            throws IOException {
        Rail rail = rail(route.rail());
        if (closed || rail == null) {
            throw new IOException("the rail is down");
        }
        ReaderPair pair = new ReaderPair(rail, holder, route, receiveSlots, session, times, this::gone);
        pairs.add(pair);
        pair.start("read-rdma");
        return pair;
    }

    private synchronized void gone(ReaderPair pair) {
        pairs.remove(pair);
        notifyAll();
    }

    /** Returns the number of connections that are open or being established. */
    public synchronized int connections() {
        return pairs.size();
    }

    /** Returns the size of the receive memory, which devices may write to. */
    public long pinnedBytes() {
        return receiveSlots.bytes();
    }

    /**
     * Closes every connection. Reads in progress fail as unreachable. If cleanup times out, it continues in the
     * background.
     */
    @Override
    public void close() {
        synchronized (this) {
            if (closed) {
                return;
            }
            closed = true;
            paths.values().forEach(RdmaPath::close);
            pairs.forEach(pair -> pair.end("the transport was closed"));
        }
        try {
            Thread end = Thread.ofPlatform().daemon().name("read-rdma-end").start(this::free);
            end.join(CLOSE_WAIT_MAX);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Frees the receive memory once it is unused. A device may write to it until all connections have ended, and a
     * reading thread may use it until all slots have been released.
     */
    private void free() {
        try {
            synchronized (this) {
                while (!pairs.isEmpty()) {
                    wait();
                }
            }
            retainRails(Set.of());
            receiveSlots.awaitAll();
            receiveSlots.close();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
