package ringpull.transport.rdma;

import com.google.common.util.concurrent.Uninterruptibles;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.ObjLongConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.transport.ChunkSource;
import ringpull.transport.session.Session;
import ringpull.transport.session.Sessions;

/**
 * Serves ranges of blobs over RDMA to members that have a session. Each reader gets one window of the staging memory.
 * When all windows are in use, a new reader is rejected as busy, and the connection that has been idle longest is
 * closed to free a window for the next attempt.
 */
public final class RdmaServer implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(RdmaServer.class);

    private static final int BACKLOG = 128;
    private static final int DISK_THREADS = 4;
    private static final Duration CLOSE_WAIT = Duration.ofSeconds(10);

    private final ServerResources parts;

    /** Has its own lock, because closing a listener waits for a thread that takes this object's. */
    private final Map<InetAddress, Listener> listeners = new LinkedHashMap<>();

    private final Deque<StagingWindow> freeWindows = new ArrayDeque<>();
    private final Set<HolderPair> pairs = new HashSet<>();
    private volatile boolean closed;
    private long refusals;

    /** Returns how many readers this much pinned memory can serve. The {@link RdmaTransport} uses a quarter of it. */
    public static int windows(long memoryBytes) {
        return (int) Math.max(1, memoryBytes / 4 * 3 / StagingWindow.BYTES);
    }

    /**
     * Creates a server without addresses; see {@link #listen}.
     *
     * @param windows maximum number of concurrent readers; each uses 8 MiB of pinned memory
     * @param maxWait timeout for one SEND or READ
     * @param spin maximum time that a thread busy-polls for completions before it sleeps; zero disables this
     * @param servedBytes called on the connection's thread with the local address and the size of each piece that a
     *     reader releases
     * @throws IOException if RDMA is not available
     */
    public RdmaServer(
            ChunkSource source,
            Sessions sessions,
            int windows,
            Duration maxWait,
            Duration spin,
            ObjLongConsumer<InetAddress> servedBytes)
            throws IOException {
        this(source, sessions, windows, servedBytes, RdmaTimes.of(maxWait, spin));
    }

    RdmaServer(
            ChunkSource source,
            Sessions sessions,
            int windows,
            ObjLongConsumer<InetAddress> servedBytes,
            RdmaTimes times)
            throws IOException {
        RdmaSupport.check();
        SlotMemory staging = new SlotMemory(windows * StagingWindow.SLOTS);
        for (int window = 0; window < windows; window++) {
            freeWindows.add(new StagingWindow(staging, window * StagingWindow.SLOTS));
        }
        ExecutorService disk = Executors.newFixedThreadPool(
                DISK_THREADS,
                Thread.ofPlatform().daemon().name("serve-rdma-disk-", 0).factory());
        this.parts = new ServerResources(source, sessions, staging, disk, servedBytes, times);
    }

    /** A listening address, and the thread that handles its connection requests. */
    private final class Listener {
        private final CmEndpoint endpoint;
        private final InetSocketAddress address;
        private final Thread thread;
        private volatile boolean ending;

        Listener(InetAddress host, CmEndpoint endpoint) throws IOException {
            this.endpoint = endpoint;
            this.address = new InetSocketAddress(host, endpoint.localPort());
            this.thread = Thread.ofPlatform()
                    .daemon()
                    .name("serve-rdma-" + address.getPort())
                    .start(this::run);
        }

        private void run() {
            while (!ending) {
                try {
                    Optional<CmEvent> event = endpoint.next(-1);
                    if (event.isPresent() && event.get().type() == CmEvent.CONNECT_REQUEST) {
                        requested(event.get(), address.getAddress());
                    } else if (event.isPresent() && event.get().ends()) {
                        log.info("no longer serving RDMA at {}: {}", address, event.get());
                        return;
                    }
                } catch (IOException e) {
                    // One request failed, or the handle table is temporarily full. Keep listening.
                    log.warn("serving RDMA at {}: {}", address, e.getMessage());
                }
            }
        }

        void close() {
            ending = true;
            endpoint.waker().run();
            Uninterruptibles.joinUninterruptibly(thread);
            endpoint.close();
        }
    }

    /**
     * Serves at this address of an RDMA device. If it does so already, it binds again only after the device was removed.
     *
     * @param trafficClass 0 keeps the host's default. RoCE ignores it here, and uses the reader's in both directions
     * @return the address, with the port that was chosen for port 0
     */
    public InetSocketAddress listen(InetSocketAddress address, int trafficClass) throws IOException {
        synchronized (listeners) {
            if (closed) {
                throw new IOException("the server was closed");
            }
            Listener old = listeners.get(address.getAddress());
            if (old != null && old.thread.isAlive()) {
                return old.address;
            }
            if (old != null) {
                listeners.remove(address.getAddress());
                old.close();
            }
            Listener listener = bind(address, trafficClass);
            listeners.put(address.getAddress(), listener);
            return listener.address;
        }
    }

    private Listener bind(InetSocketAddress address, int trafficClass) throws IOException {
        CmEndpoint endpoint = new CmEndpoint();
        try {
            endpoint.bind(address.getAddress(), address.getPort());
            endpoint.setTrafficClass(trafficClass);
            endpoint.listen(BACKLOG);
            DevicePort port = DevicePort.of(endpoint);
            Listener listener = new Listener(address.getAddress(), endpoint);
            log.info("serving RDMA at {}: {}", listener.address, port);
            return listener;
        } catch (IOException e) {
            endpoint.close();
            throw new IOException("cannot serve RDMA at " + address + ": " + e.getMessage(), e);
        }
    }

    private void requested(CmEvent request, InetAddress rail) throws IOException {
        Optional<Handshake.ReceivedRequest> received = Handshake.ReceivedRequest.of(request.privateData());
        Optional<Session> session = received.flatMap(named -> parts.sessions().find(named.sessionId()))
                .filter(found -> received.get().isAuthenticFor(found));
        if (session.isEmpty()) {
            refuse(request, Handshake.Rejection.UNKNOWN);
            return;
        }
        Optional<StagingWindow> window = takeWindow();
        if (window.isEmpty()) {
            refuse(request, Handshake.Rejection.BUSY);
            return;
        }
        HolderPair pair =
                new HolderPair(parts, rail, request.id(), window.get(), session.get(), received.get(), this::ended);
        synchronized (this) {
            pairs.add(pair);
        }
        pair.start("serve-rdma-reader");
    }

    private void refuse(CmEvent request, Handshake.Rejection why) throws IOException {
        synchronized (this) {
            refusals++;
        }
        try {
            Native.reject(request.id(), Handshake.rejection(why));
        } finally {
            Native.destroyRequest(request.id());
        }
    }

    /** Takes a free window. If there is none, closes the longest-idle connection to free one for the next request. */
    private synchronized Optional<StagingWindow> takeWindow() {
        StagingWindow free = closed ? null : freeWindows.pollFirst();
        if (free == null) {
            pairs.stream()
                    .filter(pair -> pair.idleSinceNanos().isPresent())
                    .min(Comparator.comparingLong(pair -> pair.idleSinceNanos().orElse(Long.MAX_VALUE)))
                    .ifPresent(pair -> pair.end("closed to admit another reader"));
        }
        return Optional.ofNullable(free);
    }

    private void ended(HolderPair pair, InetSocketAddress reader, IOException why) {
        log.debug("RDMA connection of {} closed: {}", reader, why.getMessage());
        synchronized (this) {
            pairs.remove(pair);
            // Create a new window object, which drops any leases that this reader still had.
            freeWindows.addLast(new StagingWindow(parts.staging(), pair.window().firstSlot()));
            notifyAll();
        }
    }

    /** Returns the listening addresses, with the ports that were actually bound. */
    public List<InetSocketAddress> addresses() {
        synchronized (listeners) {
            return listeners.values().stream().map(listener -> listener.address).toList();
        }
    }

    /** Returns the number of connected readers. */
    public synchronized int connections() {
        return pairs.size();
    }

    /** Counts connection requests rejected for an unknown session, a bad MAC or no free {@link StagingWindow}. */
    public synchronized long refusals() {
        return refusals;
    }

    /** Returns the size of the staging memory that is currently registered for readers. */
    public long pinnedBytes() {
        return connections() * StagingWindow.BYTES;
    }

    /** Aborts all connections. If cleanup times out, for example on a hung disk, it continues in the background. */
    @Override
    public void close() {
        synchronized (this) {
            if (closed) {
                return; // unmapping twice could hit memory that has been mapped at that address since
            }
            closed = true;
        }
        try {
            synchronized (listeners) {
                listeners.values().forEach(Listener::close);
                listeners.clear();
            }
            synchronized (this) {
                pairs.forEach(pair -> pair.end("this node is stopping"));
            }
            Thread end = Thread.ofPlatform().daemon().name("serve-rdma-end").start(this::free);
            end.join(CLOSE_WAIT);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Frees the staging memory after all connections have ended. Until then it may still be read or written. */
    private void free() {
        try {
            synchronized (this) {
                while (!pairs.isEmpty()) {
                    wait();
                }
            }
            parts.disk().shutdown();
            parts.staging().close();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
