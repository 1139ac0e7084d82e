package ringpull.api.mirror;

import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.ServerChannel;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollChannelOption;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.DefaultChannelGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseEncoder;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.GlobalEventExecutor;
import java.io.IOException;
import java.io.InputStream;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.catalog.grant.HubGrants;
import ringpull.catalog.grant.PrivateImages;
import ringpull.catalog.hub.Hub;
import ringpull.catalog.name.Arrivals;
import ringpull.catalog.signature.Signatures;
import ringpull.catalog.tag.Tags;
import ringpull.core.config.AddressRange;
import ringpull.core.config.Config;
import ringpull.core.limits.ClientShare;
import ringpull.core.limits.ConnectionTable;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.OpenFiles;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.Journal;
import ringpull.fetch.Blobs;
import ringpull.origin.RegistryLists;

/**
 * The pull-only registry API for clients on this host. Any client may read what this node may read. For other content the
 * registry decides, based on the client's credentials, which are never logged. Event loops move the bytes (files with
 * sendfile), and each request waits on a virtual thread. Thread-safe.
 */
public final class MirrorServer implements AutoCloseable {
    /** The User-Agent of the daemon's own requests, which do not count as a client's. */
    public static final String WATCHDOG_USER_AGENT = "ringpull-watchdog";

    static final int REQUEST_LINE_BYTES_MAX = 8 << 10;
    static final int HEADER_BYTES_MAX = 32 << 10; // a thousand ranges take 20 KiB

    /** Connections from outside [hub] networks. They have their own places, and only to receive a 403. */
    static final int STRANGERS_MAX = 128;

    /**
     * The kernel queues megabytes for each client that reads nothing, out of the whole host's TCP memory. A shorter queue costs
     * CPU time, so it applies only to connections beyond the first few.
     */
    private static final long UNSENT_BYTES_MAX = 256 << 10;

    private static final int LONG_QUEUES_MAX = 64;
    private static final int BACKLOG_MAX = 1024;
    private static final int EVENT_LOOPS_MAX = 4;
    private static final Duration LAST_WORDS_MAX = Duration.ofSeconds(1);
    private static final Logger log = LoggerFactory.getLogger(MirrorServer.class);
    private static final FoldedLog limitLog = FoldedLog.of(MirrorServer.class);

    private final MirrorContext parts;
    private final ClientConnection.Limits limits;
    private final InstantSource clock;
    private final Optional<AllowedNetworks> allowedNetworks;
    private final ClientShares shares;
    private final ConnectionTable places;

    /**
     * Connections from outside {@code [hub] networks} on the port for Pods, and the watchdog's on the mirror's port.
     */
    private final ConnectionTable otherPlaces;

    private final boolean epoll;
    private final EventLoopGroup eventLoops;
    private final ChannelGroup connections = new DefaultChannelGroup("mirror", GlobalEventExecutor.INSTANCE);
    private final ExecutorService requests = Executors.newThreadPerTaskExecutor(
            Thread.ofVirtual().name("mirror-", 0).factory());
    private final Channel listener;
    private volatile @Nullable Instant lastRequest;
    private volatile boolean stopping;

    /** The source port of the watchdog's request, which is admitted even if the mirror is at its connection limit. */
    private volatile int ownPort;

    private MirrorServer(
            InetSocketAddress address,
            boolean epoll,
            MirrorContext parts,
            ClientConnection.Limits limits,
            InstantSource clock,
            ClientShares shares,
            Optional<AllowedNetworks> allowedNetworks)
            throws IOException {
        this.parts = parts;
        this.limits = limits;
        this.clock = clock;
        this.allowedNetworks = allowedNetworks;
        this.shares = shares;
        places = new ConnectionTable(limits.connections(), parts.nanoTime());
        otherPlaces = new ConnectionTable(STRANGERS_MAX, parts.nanoTime());
        this.epoll = epoll;
        IoHandlerFactory io = epoll ? EpollIoHandler.newFactory() : NioIoHandler.newFactory();
        int loops = Math.clamp(Runtime.getRuntime().availableProcessors(), 1, EVENT_LOOPS_MAX);
        eventLoops = new MultiThreadIoEventLoopGroup(loops, new DefaultThreadFactory("mirror-io", true), io);
        Class<? extends ServerChannel> type = epoll ? EpollServerSocketChannel.class : NioServerSocketChannel.class;
        ChannelFuture bound = new ServerBootstrap()
                .group(eventLoops)
                .channel(type)
                .option(ChannelOption.SO_BACKLOG, BACKLOG_MAX)
                .childOption(ChannelOption.TCP_NODELAY, true)
                .childHandler(new Pipeline())
                .bind(address)
                .awaitUninterruptibly();
        Throwable failure = bound.cause();
        if (failure != null) {
            eventLoops.shutdownGracefully(0, 0, TimeUnit.SECONDS).awaitUninterruptibly();
            requests.shutdown();
            throw bindFailure(address, failure);
        }
        listener = bound.channel();
    }

    /**
     * Listens, and serves from now on.
     *
     * @param settings address and port; port 0 takes a free one
     * @param handoff how long clients may have to wait
     * @param storeLimitBytes the current size limit of the store, less what is pinned for longer than a command
     * @throws BindException if the address cannot be listened on, above all because the port is taken
     */
    public static MirrorServer bind(
            Config.Mirror settings,
            Config.Handoff handoff,
            Blobs blobs,
            SoundReads reads,
            LongSupplier storeLimitBytes,
            Tags tags,
            RegistryLists lists,
            Hub hub,
            PrivateImages privateImages,
            Arrivals names,
            Optional<Signatures> signatures,
            Journal journal,
            AccessLog accessLog,
            Meters meters,
            InstantSource clock)
            throws IOException {
        return bind(
                settings,
                handoff,
                blobs,
                reads,
                storeLimitBytes,
                tags,
                lists,
                hub,
                privateImages,
                names,
                signatures,
                journal,
                accessLog,
                meters,
                clock,
                ClientConnection.Limits.STANDARD,
                Duration.ZERO,
                Epoll.isAvailable());
    }

    static MirrorServer bind(
            Config.Mirror settings,
            Config.Handoff handoff,
            Blobs blobs,
            SoundReads reads,
            LongSupplier storeLimitBytes,
            Tags tags,
            RegistryLists lists,
            Hub hub,
            PrivateImages privateImages,
            Arrivals names,
            Optional<Signatures> signatures,
            Journal journal,
            AccessLog accessLog,
            Meters meters,
            InstantSource clock,
            ClientConnection.Limits limits,
            Duration callWaitMin,
            boolean epoll)
            throws IOException {
        InetSocketAddress address = new InetSocketAddress(InetAddress.getByName(settings.address()), settings.port());
        BrokenOffBlobs brokenOff = new BrokenOffBlobs(System::nanoTime);
        MirrorContext parts = new MirrorContext(
                blobs,
                reads,
                storeLimitBytes,
                tags,
                lists,
                new HubGrants(hub, clock),
                privateImages,
                names,
                signatures,
                journal,
                accessLog,
                meters,
                handoff,
                callWaitMin,
                brokenOff,
                new XetDownloads(System::nanoTime),
                settings::excludes,
                System::nanoTime);
        return new MirrorServer(address, epoll, parts, limits, clock, new ClientShares(), Optional.empty());
    }

    /**
     * Opens a second port that serves the model hub routes to clients in these networks. Its connections are counted
     * separately, so that they cannot lock out clients on this host.
     *
     * @throws BindException if the port cannot be opened
     */
    public MirrorServer bindHubPort(InetSocketAddress address, List<AddressRange> networks) throws IOException {
        return new MirrorServer(
                address,
                epoll,
                parts,
                limits.forPods(OpenFiles.limit()),
                clock,
                shares.forPods(),
                Optional.of(new AllowedNetworks(networks)));
    }

    private static BindException bindFailure(InetSocketAddress address, Throwable cause) {
        BindException failure = new BindException("the mirror cannot listen on "
                + address.getAddress().getHostAddress() + " port " + address.getPort() + ": " + cause.getMessage());
        failure.initCause(cause);
        return failure;
    }

    public InetSocketAddress address() {
        return (InetSocketAddress) listener.localAddress();
    }

    /** Marks the next connection from this port as the watchdog's. */
    void expectFrom(int port) {
        ownPort = port;
    }

    /** When a client last asked for anything; empty if none has. */
    public Optional<Instant> lastRequest() {
        return Optional.ofNullable(lastRequest);
    }

    /**
     * Stops accepting connections, lets running responses finish within the grace period, and ends the rest with FIN, so
     * that their clients resume at the registry. Returns when everything is closed.
     */
    public void stop(Duration grace) throws InterruptedException {
        stopping = true;
        listener.close().await();
        try {
            tell(ClientConnection.Stop.AFTER_ANSWER);
            if (!connections.newCloseFuture().await(grace.toMillis())) {
                log.info(
                        "aborting {} responses that did not finish within {} s", connections.size(), grace.toSeconds());
                tell(ClientConnection.Stop.NOW);
                connections.newCloseFuture().await(LAST_WORDS_MAX.toMillis());
            }
        } finally {
            end();
        }
    }

    /** Stops the requests before the event loops, because a request that ends notifies its event loop. */
    private void end() throws InterruptedException {
        long most = LAST_WORDS_MAX.toMillis();
        connections.close().awaitUninterruptibly(most);
        requests.shutdownNow();
        if (!requests.awaitTermination(most, TimeUnit.MILLISECONDS)) {
            log.warn("timeout while waiting for responses to end; stopping the mirror anyway");
        }
        if (!eventLoops.shutdownGracefully(0, most, TimeUnit.MILLISECONDS).await(2 * most)) {
            log.warn("timeout while waiting for event loops to end; stopping the mirror anyway");
        }
    }

    /** Stops without grace. */
    @Override
    public void close() {
        try {
            stop(Duration.ZERO);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void tell(ClientConnection.Stop stop) {
        connections.forEach(channel -> channel.pipeline().fireUserEventTriggered(stop));
    }

    /**
     * Admits a new connection if there is capacity. The address is checked first, so that clients outside
     * {@code [hub] networks} cannot displace allowed ones.
     */
    Optional<ConnectionPlace> admit(Channel channel) {
        connections.add(channel);
        if (!(channel.remoteAddress() instanceof InetSocketAddress remote)) {
            return Optional.empty();
        }
        InetAddress address = remote.getAddress();
        boolean stranger = allowedNetworks.isPresent() && !allowedNetworks.get().allows(address);
        ClientShares.Client client = new ClientShares.Client(address, allowedNetworks.isPresent());
        Optional<ConnectionTable.Entry> entry = (stranger || remote.getPort() == ownPort ? otherPlaces : places)
                .admit(client, () -> drop(channel, address, "replaced"));
        if (entry.isEmpty()) {
            drop(channel, address, "refused");
        } else if (epoll && places.size() > LONG_QUEUES_MAX) {
            channel.config().setOption(EpollChannelOption.TCP_NOTSENT_LOWAT, UNSENT_BYTES_MAX);
        }
        return entry.map(place -> new ConnectionPlace(place, shares, client, stranger));
    }

    /** Closes a connection because a limit was reached. */
    void drop(Channel channel, InetAddress client, String reason) {
        parts.meters().dropped(reason);
        limitLog.warn(
                "port {} is at its limit; closed a connection from {} ({})",
                channel.localAddress() instanceof InetSocketAddress local ? local.getPort() : 0,
                client.getHostAddress(),
                reason);
        var _ = channel.close();
    }

    boolean isStopping() {
        return stopping;
    }

    ClientRequest answer(HttpRequest request, InputStream body, Reply reply, SocketAddress client) {
        if (!WATCHDOG_USER_AGENT.equals(request.headers().get(HttpHeaderNames.USER_AGENT))) {
            lastRequest = clock.instant();
        }
        return new ClientRequest(request, body, reply, parts, asked -> {
            if (allowedNetworks.isPresent()) {
                allowedNetworks.get().check(asked, client);
            }
        });
    }

    Future<?> run(ClientShare share, Runnable request) {
        return requests.submit(() -> share.serve(request));
    }

    private final class Pipeline extends ChannelInitializer<Channel> {
        @Override
        protected void initChannel(Channel channel) {
            ClientConnection connection = new ClientConnection(MirrorServer.this, limits);
            // Not HttpServerCodec: it throws, which resets the connection, if a client pipelines too many requests.
            channel.pipeline().addLast(connection.input(), new RequestDecoder(), new HttpResponseEncoder(), connection);
        }
    }
}
