package ringpull.api.mirror;

import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFactory;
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
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseEncoder;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.GlobalEventExecutor;
import java.io.IOException;
import java.io.InputStream;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.api.mirror.exchange.Exchange;
import ringpull.api.mirror.exchange.Exchange.Protocol;
import ringpull.api.mirror.exchange.ExchangeContext;
import ringpull.api.mirror.exchange.Reply;
import ringpull.api.mirror.hub.HubContext;
import ringpull.api.mirror.hub.HubProtocol;
import ringpull.api.mirror.registry.ContainerdRequests;
import ringpull.api.mirror.registry.PodmanPulls;
import ringpull.api.mirror.registry.RegistryContext;
import ringpull.api.mirror.registry.RegistryProtocol;
import ringpull.core.config.AddressRange;
import ringpull.core.config.Config;
import ringpull.core.limits.ClientShare;
import ringpull.core.limits.ConnectionTable;
import ringpull.core.limits.FoldedLog;
import ringpull.host.os.HeldPorts;

/**
 * Serves the registry API and the model hub routes on one port. Any client may read what this node may read. For other content the
 * registry decides, based on the client's credentials, which are never logged. Event loops move the bytes (files with
 * sendfile), and each request waits on a virtual thread. Thread-safe.
 */
public final class MirrorServer implements AutoCloseable {
    /** The limit on connections from outside [hub] networks. They are counted separately, and receive only a 403. */
    static final int STRANGERS_MAX = 128;

    /**
     * The kernel queues megabytes for each client that reads nothing, out of the whole host's TCP memory. A shorter queue costs
     * CPU time, so it applies only to connections beyond the first few.
     */
    private static final long UNSENT_BYTES_MAX = 256 << 10;

    private static final int LONG_QUEUES_MAX = 64;
    private static final int BACKLOG_MAX = 1024;
    private static final int EVENT_LOOPS_MAX = 4;
    private static final Duration SHUTDOWN_STEP_MAX = Duration.ofSeconds(1);
    private static final Logger log = LoggerFactory.getLogger(MirrorServer.class);
    private static final FoldedLog limitLog = FoldedLog.of(MirrorServer.class);

    private final Context context;
    private final ClientConnection.Limits limits;
    private final InstantSource clock;
    private final Optional<List<AddressRange>> podNetworks;
    private final ClientShares shares;
    private final RunningRequests running;
    private final ContainerdRequests containerd;
    private final PodmanPulls podman;
    private final ConnectionTable slots;

    /** Connections from outside {@code [hub] networks} on the port for Pods, and the watchdog's on the mirror's port. */
    private final ConnectionTable otherSlots;

    private final boolean epoll;
    private final EventLoopGroup eventLoops;
    private final ChannelGroup connections = new DefaultChannelGroup("mirror", GlobalEventExecutor.INSTANCE);
    private final ExecutorService requests = Executors.newThreadPerTaskExecutor(
            Thread.ofVirtual().name("mirror-", 0).factory());
    private final Channel listener;
    private volatile @Nullable Instant lastRequest;
    private volatile boolean stopping;

    /** The source port of the watchdog's request, which is admitted even if the mirror is at its connection limit. */
    private volatile int watchdogPort;

    /** The services of each protocol, and those that both use. */
    public record Context(ExchangeContext shared, RegistryContext registry, HubContext hub, HeldPorts held) {}

    private MirrorServer(
            InetSocketAddress address,
            boolean epoll,
            Context context,
            ClientConnection.Limits limits,
            InstantSource clock,
            ClientShares shares,
            RunningRequests running,
            Optional<List<AddressRange>> podNetworks)
            throws IOException {
        this.context = context;
        this.limits = limits;
        this.clock = clock;
        this.podNetworks = podNetworks.map(List::copyOf);
        this.shares = shares;
        this.running = running;
        containerd = new ContainerdRequests(clock, context.registry().excluded());
        podman = new PodmanPulls(clock, running::isStopping);
        slots = new ConnectionTable(limits.connections(), System::nanoTime);
        otherSlots = new ConnectionTable(STRANGERS_MAX, System::nanoTime);
        this.epoll = epoll;
        OptionalInt held = epoll ? context.held().take(address) : OptionalInt.empty();
        IoHandlerFactory io = epoll ? EpollIoHandler.newFactory() : NioIoHandler.newFactory();
        int loops = Math.clamp(Runtime.getRuntime().availableProcessors(), 1, EVENT_LOOPS_MAX);
        eventLoops = new MultiThreadIoEventLoopGroup(loops, new DefaultThreadFactory("mirror-io", true), io);
        ChannelFactory<ServerChannel> unbound = epoll ? EpollServerSocketChannel::new : NioServerSocketChannel::new;
        ChannelFactory<ServerChannel> sockets =
                held.isPresent() ? () -> new EpollServerSocketChannel(held.getAsInt()) : unbound;
        ServerBootstrap bootstrap = new ServerBootstrap()
                .group(eventLoops)
                .channelFactory(sockets)
                .option(ChannelOption.SO_BACKLOG, BACKLOG_MAX)
                .childOption(ChannelOption.TCP_NODELAY, true)
                .childHandler(new Pipeline());
        ChannelFuture bound =
                (held.isPresent() ? bootstrap.register() : bootstrap.bind(address)).awaitUninterruptibly();
        Throwable failure = bound.cause();
        if (failure != null) {
            eventLoops.shutdownGracefully(0, 0, TimeUnit.SECONDS).awaitUninterruptibly();
            requests.shutdown();
            throw bindFailure(address, failure);
        }
        listener = bound.channel();
        if (held.isEmpty() && address.getPort() != 0 && listener instanceof EpollServerSocketChannel socket) {
            context.held().hold(socket.fd().intValue());
        }
    }

    /**
     * Opens the port for clients on this host, and starts serving.
     *
     * @param settings the address and the port; port 0 selects a free one
     * @throws BindException if the port cannot be opened, usually because it is in use
     */
    public static MirrorServer bind(Config.Mirror settings, Context context, InstantSource clock) throws IOException {
        return bind(settings, context, clock, ClientConnection.Limits.STANDARD, Epoll.isAvailable());
    }

    static MirrorServer bind(
            Config.Mirror settings, Context context, InstantSource clock, ClientConnection.Limits limits, boolean epoll)
            throws IOException {
        InetSocketAddress address = new InetSocketAddress(InetAddress.getByName(settings.address()), settings.port());
        return new MirrorServer(
                address, epoll, context, limits, clock, new ClientShares(), new RunningRequests(), Optional.empty());
    }

    /**
     * Opens a second port that serves the model hub routes to clients in these networks. Its connections are counted
     * separately, so that they cannot lock out clients on this host.
     *
     * @throws BindException if the port cannot be opened
     */
    public MirrorServer bindHubPort(InetSocketAddress address, List<AddressRange> networks) throws IOException {
        ClientConnection.Limits forPods = limits.forPods(openFilesLimit());
        return new MirrorServer(
                address, epoll, context, forPods, clock, shares.forPods(), running, Optional.of(networks));
    }

    /** The number of file descriptors that this process may have open; {@link Long#MAX_VALUE} if that is unknown. */
    private static long openFilesLimit() {
        try {
            Matcher found = Pattern.compile("Max open files +(\\d{1,18}) ")
                    .matcher(Files.readString(Path.of("/proc/self/limits")));
            return found.find() ? Long.parseLong(found.group(1)) : Long.MAX_VALUE;
        } catch (IOException e) {
            return Long.MAX_VALUE;
        }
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
        watchdogPort = port;
    }

    /** The time of the last request of a client; empty if there was none. */
    public Optional<Instant> lastRequest() {
        return Optional.ofNullable(lastRequest);
    }

    /** Includes those of the hub port. */
    public RunningRequests running() {
        return running;
    }

    public ContainerdRequests containerd() {
        return containerd;
    }

    /**
     * Stops accepting connections, lets running responses finish within the grace period, and ends the rest with FIN, so
     * that their clients resume at the registry. Returns when everything is closed.
     */
    public void stop(Duration grace) throws InterruptedException {
        stopping = true;
        listener.close().await();
        try {
            notifyConnections(ClientConnection.Stop.AFTER_ANSWER);
            // An idle client may keep its side open.
            if (!connections.newCloseFuture().await(grace.toMillis()) && running.count() > 0) {
                notifyConnections(ClientConnection.Stop.NOW);
                connections.newCloseFuture().await(SHUTDOWN_STEP_MAX.toMillis());
            }
        } finally {
            end();
        }
    }

    /** Stops the requests before the event loops, because a request that ends notifies its event loop. */
    private void end() throws InterruptedException {
        long millis = SHUTDOWN_STEP_MAX.toMillis();
        connections.close().awaitUninterruptibly(millis);
        requests.shutdownNow();
        if (!requests.awaitTermination(millis, TimeUnit.MILLISECONDS)) {
            log.warn("timeout while waiting for responses to end; stopping the mirror anyway");
        }
        if (!eventLoops.shutdownGracefully(0, millis, TimeUnit.MILLISECONDS).await(2 * millis)) {
            log.warn("timeout while waiting for event loops to end; stopping the mirror anyway");
        }
    }

    /** Stops without a grace period. */
    @Override
    public void close() {
        try {
            stop(Duration.ZERO);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void notifyConnections(ClientConnection.Stop stop) {
        connections.forEach(channel -> channel.pipeline().fireUserEventTriggered(stop));
    }

    /**
     * Admits a new connection if there is capacity. The address is checked first, so that clients outside
     * {@code [hub] networks} cannot displace allowed ones.
     */
    Optional<ConnectionSlot> admit(Channel channel) {
        connections.add(channel);
        if (!(channel.remoteAddress() instanceof InetSocketAddress remote)) {
            return Optional.empty();
        }
        InetAddress address = remote.getAddress();
        boolean stranger = podNetworks.isPresent() && ConnectionSlot.isOutside(podNetworks.get(), address);
        ClientShares.Client client = new ClientShares.Client(address, podNetworks.isPresent());
        Optional<ConnectionTable.Entry> entry = (stranger || remote.getPort() == watchdogPort ? otherSlots : slots)
                .admit(client, () -> drop(channel, address, "replaced"));
        if (entry.isEmpty()) {
            drop(channel, address, "refused");
        } else if (epoll && slots.size() > LONG_QUEUES_MAX) {
            channel.config().setOption(EpollChannelOption.TCP_NOTSENT_LOWAT, UNSENT_BYTES_MAX);
        }
        return entry.map(admitted -> new ConnectionSlot(admitted, shares, client, stranger));
    }

    /** Closes a connection because a limit was reached. */
    void drop(Channel channel, InetAddress client, String reason) {
        context.shared().meters().dropped(reason);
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

    ClientRequest answer(HttpRequest request, InputStream body, Reply reply, ConnectionSlot slot) {
        Exchange exchange = Exchange.begin(request, reply, context.shared());
        Protocol protocol = HubProtocol.handles(request)
                ? new HubProtocol(exchange, body, context.hub())
                : new RegistryProtocol(exchange, context.registry(), containerd, podman);
        ClientRequest answering = new ClientRequest(exchange, protocol, slot);
        if (!answering.isFromWatchdog()) {
            lastRequest = clock.instant();
        }
        return answering;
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
