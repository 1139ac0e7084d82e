package ringpull.api.control;

import io.grpc.BindableService;
import io.grpc.Server;
import io.grpc.netty.NettyServerBuilder;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.ServerChannel;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerDomainSocketChannel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerDomainSocketChannel;
import io.netty.channel.unix.DomainSocketAddress;
import java.io.IOException;
import java.net.SocketAddress;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.name.Arrivals;
import ringpull.catalog.resolve.Catalog;
import ringpull.catalog.signature.Signatures;
import ringpull.catalog.url.UrlFiles;
import ringpull.cluster.blame.Reputation;
import ringpull.cluster.ring.Holders;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.Rendezvous;
import ringpull.core.limits.LateReplies;
import ringpull.core.limits.Pools;
import ringpull.core.metrics.Deliveries;
import ringpull.core.trace.Journal;
import ringpull.jobs.scrub.Verifier;
import ringpull.store.BlobStore;
import ringpull.v1.StatusReply;

/** The gRPC service behind the command line, on a Unix socket. Its owner and group are administrators; see also {@link UserSocket}. */
public final class ControlServer implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(ControlServer.class);

    private static final int REQUEST_BYTES_MAX = 64 << 10;
    private static final int METADATA_BYTES_MAX = 8 << 10;
    private static final int CALLS_PER_CONNECTION_MAX = 2 * Pools.SMALL_FILES_AT_ONCE;
    private static final long STOP_SECONDS = 2;

    private final Path socket;
    private final Server server;
    private final EventLoopGroup eventLoop;
    private final ExecutorService threads;

    /** The components that the service queries. */
    public record Sources(
            Membership membership,
            Holders holders,
            Rendezvous rendezvous,
            BlobStore store,
            Journal journal,
            ContentPulls pulls,
            Verifier verifier,
            Supplier<StatusReply> status,
            Reputation reputation,

            UrlFiles urls,
            Arrivals names,

            Optional<Signatures> signatures,
            Catalog catalog,
            Deliveries deliveries,

            FileLoans loans) {}

    private ControlServer(Path socket, Server server, EventLoopGroup eventLoop, ExecutorService threads) {
        this.socket = socket;
        this.server = server;
        this.eventLoop = eventLoop;
        this.threads = threads;
    }

    /**
     * Starts to answer on this socket, with mode 0660. A stale socket is replaced.
     *
     * @throws IOException with the cause, and the configuration key to change
     */
    public static ControlServer bind(Path socket, Sources sources, BindableService... more) throws IOException {
        return bind(socket, sources, Epoll.isAvailable(), more);
    }

    /** @param epoll whether to use epoll instead of NIO */
    static ControlServer bind(Path socket, Sources sources, boolean epoll, BindableService... more) throws IOException {
        return listen(
                socket,
                "rw-rw----",
                sources,
                epoll,
                (builder, threads) -> builder.addService(new ControlService(sources, threads))
                        .addService(new SignatureService(sources))
                        .addServices(Stream.of(more)
                                .map(BindableService::bindService)
                                .toList()));
    }

    /** Creates a service {@code Control} with queues of its own, for a socket that limits its calls. */
    public static BindableService service(Sources sources, ExecutorService threads) {
        return new ControlService(sources, threads);
    }

    /** @param services adds the services, which run on the given threads */
    public static ControlServer listen(
            Path socket,
            String mode,
            Sources sources,
            boolean epoll,
            BiConsumer<NettyServerBuilder, ExecutorService> services)
            throws IOException {
        ControlSocket.prepare(socket);
        EventLoopGroup eventLoop =
                new MultiThreadIoEventLoopGroup(1, epoll ? EpollIoHandler.newFactory() : NioIoHandler.newFactory());
        Class<? extends ServerChannel> channel =
                epoll ? EpollServerDomainSocketChannel.class : NioServerDomainSocketChannel.class;
        SocketAddress address = epoll ? new DomainSocketAddress(socket.toFile()) : UnixDomainSocketAddress.of(socket);
        ExecutorService threads = Executors.newThreadPerTaskExecutor(
                Thread.ofVirtual().name("control-", 0).factory());
        ConnectionPins pins = new ConnectionPins(sources.store());
        NettyServerBuilder builder = NettyServerBuilder.forAddress(address)
                .channelType(channel)
                // gRPC sets it for TCP; null removes it, or Netty warns about it on every call.
                .withChildOption(ChannelOption.SO_KEEPALIVE, null)
                .bossEventLoopGroup(eventLoop)
                .workerEventLoopGroup(eventLoop)
                .executor(callback -> run(callback, threads))
                .maxInboundMessageSize(REQUEST_BYTES_MAX)
                .maxInboundMetadataSize(METADATA_BYTES_MAX)
                .maxConcurrentCallsPerConnection(CALLS_PER_CONNECTION_MAX)
                .addTransportFilter(pins)
                .intercept(pins)
                .intercept(new LateReplies());
        services.accept(builder, threads);
        Server server = builder.build();
        ControlServer control = new ControlServer(socket, server, eventLoop, threads);
        try {
            server.start();
            ControlSocket.restrict(socket, mode);
        } catch (IOException e) {
            control.close();
            throw new IOException("cannot listen on the control socket " + socket + ": " + e.getMessage(), e);
        }
        return control;
    }

    /** gRPC's last callbacks arrive after the executor has shut down. */
    private static void run(Runnable callback, ExecutorService threads) {
        try {
            threads.execute(callback);
        } catch (RejectedExecutionException e) {
            Thread.startVirtualThread(callback);
        }
    }

    /** Aborts running calls and removes the socket. */
    @Override
    public void close() {
        try {
            // Remove the file first, so that this cannot delete the socket of a daemon that starts meanwhile.
            Files.deleteIfExists(socket);
        } catch (IOException e) {
            log.warn("cannot remove the control socket: {}", e.toString());
        }
        server.shutdownNow();
        threads.shutdownNow();
        try {
            // The event loop stops last, because ending calls still write to it.
            if (!server.awaitTermination(STOP_SECONDS, TimeUnit.SECONDS)
                    || !threads.awaitTermination(STOP_SECONDS, TimeUnit.SECONDS)) {
                log.warn("the control service is still running after {} s", STOP_SECONDS);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        var _ = eventLoop.shutdownGracefully(0, STOP_SECONDS, TimeUnit.SECONDS);
    }
}
