package ringpull.volume.csi;

import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioDomainSocketChannel;
import io.netty.channel.socket.nio.NioServerDomainSocketChannel;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.InstantSource;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.limits.FailingJobs;
import ringpull.core.limits.LateReplies;
import ringpull.core.limits.Periodic;
import ringpull.v1.kubelet.GetPluginCapabilitiesRequest;
import ringpull.v1.kubelet.GetPluginCapabilitiesResponse;
import ringpull.v1.kubelet.GetPluginInfoRequest;
import ringpull.v1.kubelet.GetPluginInfoResponse;
import ringpull.v1.kubelet.IdentityGrpc;
import ringpull.v1.kubelet.InfoRequest;
import ringpull.v1.kubelet.PluginInfo;
import ringpull.v1.kubelet.ProbeRequest;
import ringpull.v1.kubelet.ProbeResponse;
import ringpull.v1.kubelet.RegistrationGrpc;
import ringpull.v1.kubelet.RegistrationStatus;
import ringpull.v1.kubelet.RegistrationStatusResponse;

/**
 * Serves kubelet's plugin registration and the CSI services on one socket, so that no registrar has to run beside the driver.
 * PersistentVolumes have a driver name and a socket of their own, because the modes of an existing CSIDriver object cannot be changed.
 */
public final class CsiServer implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(CsiServer.class);

    private static final String INLINE = "ringpull";
    private static final String PERSISTENT = "ringpull-pv";
    private static final Duration SWEEP_PERIOD = Duration.ofMinutes(1);
    private static final Duration WATCH_PERIOD = Duration.ofSeconds(1);
    private static final Duration REPORT_PERIOD = Duration.ofSeconds(10);
    private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(20);

    private final Settings settings;
    private final CsiVolumes volumes;
    private final DriverHealth health;
    private final Sweeper sweeper;
    private final PublishingVolumes publishing;
    private final NodeService node;
    private final Map<Path, Server> servers = new LinkedHashMap<>();
    private final EventLoopGroup eventLoop = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
    private final Periodic sweeps = Periodic.virtual("sweep-timer");
    private final Periodic watch = Periodic.platform("watch");
    private final Periodic socketSync = Periodic.platform("socket-sync");
    private final BlockingQueue<String> rejections = new LinkedBlockingQueue<>(1);
    private final AtomicBoolean closed = new AtomicBoolean();

    /** Used only by the thread of {@link #watch}. */
    private long nextReportNanos = System.nanoTime();

    /**
     * @param kubelet its root directory
     * @param requests see {@link EarlyRequests}. Its folder {@code sockets} is for {@link PublishingVolumes}
     * @param releaseWait how long a call waits until the space of an ended or failed volume is released
     */
    public record Settings(Path kubelet, Path requests, String node, String version, Duration releaseWait) {
        public Settings(Path kubelet, Path requests, String node, String version) {
            this(kubelet, requests, node, version, Duration.ofSeconds(2));
        }
    }

    private CsiServer(Settings settings, CsiVolumes volumes) {
        this.settings = settings;
        this.volumes = volumes;
        this.health = new DriverHealth(settings.kubelet, InstantSource.system());
        this.sweeper = new Sweeper(volumes, settings.releaseWait);
        this.publishing = volumes.publishing(settings.requests.resolve("sockets"));
        this.node = new NodeService(
                volumes,
                health,
                sweeper,
                new EarlyRequests(settings.requests),
                publishing,
                settings.kubelet.resolve("pods"),
                settings.node);
        for (String driver : List.of(PERSISTENT, INLINE)) {
            Path socket = socket(settings.kubelet, driver);
            servers.put(
                    socket,
                    NettyServerBuilder.forAddress(UnixDomainSocketAddress.of(socket))
                            .channelType(NioServerDomainSocketChannel.class)
                            .withChildOption(ChannelOption.SO_KEEPALIVE, null) // gRPC sets it for TCP
                            .bossEventLoopGroup(eventLoop)
                            .workerEventLoopGroup(eventLoop)
                            .intercept(new LateReplies())
                            .addService(new Registration(driver))
                            .addService(new Identity(driver))
                            .addService(node)
                            .build());
        }
    }

    private static Path socket(Path kubelet, String driver) {
        return kubelet.resolve("plugins_registry").resolve(driver + ".sock");
    }

    /** Creates the sockets, which makes kubelet register the driver. */
    public static CsiServer start(Settings settings, CsiVolumes volumes) throws IOException {
        volumes.load(settings.kubelet.resolve("pods"));
        CsiServer csi = new FailingJobs().collect(() -> new CsiServer(settings, volumes));
        try {
            csi.node.resume();
        } catch (IOException e) {
            csi.close();
            throw e;
        }
        for (Map.Entry<Path, Server> server : csi.servers.entrySet()) {
            Path socket = server.getKey();
            try {
                Files.deleteIfExists(socket);
                server.getValue().start();
                Files.setPosixFilePermissions(socket, PosixFilePermissions.fromString("rw-------"));
            } catch (IOException e) {
                csi.close();
                Throwable cause = e.getCause() == null ? e : e.getCause();
                throw new IOException(
                        "cannot listen on " + socket + " (" + cause.getMessage()
                                + "): check --kubelet-dir, which is csi.kubeletDir in the Helm values",
                        e);
            }
        }
        csi.sweeps.startNow(SWEEP_PERIOD, csi.sweeper::request);
        csi.watch.startNow(WATCH_PERIOD, csi::watch);
        csi.socketSync.startNow(PublishingVolumes.SYNC_PERIOD, csi.publishing::sync);
        return csi;
    }

    private void watch() {
        node.cancelAbandoned();
        if (node.takeChange() || System.nanoTime() - nextReportNanos >= 0) {
            nextReportNanos = System.nanoTime() + REPORT_PERIOD.toNanos();
            try {
                volumes.report(node.report());
            } catch (IOException e) {
                nextReportNanos = System.nanoTime(); // a daemon that starts must soon learn of the Pods
                log.debug("cannot report to the daemon: {}", e.getMessage());
            }
        }
    }

    /** Fails unless a driver answers on its sockets. The daemon is not involved, because restarting the driver would not help it. */
    public static void probe(Path kubelet) throws IOException {
        EventLoopGroup eventLoop = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
        try {
            for (String driver : List.of(INLINE, PERSISTENT)) {
                ManagedChannel channel = NettyChannelBuilder.forAddress(
                                UnixDomainSocketAddress.of(socket(kubelet, driver)))
                        .channelType(NioDomainSocketChannel.class)
                        .withOption(ChannelOption.SO_KEEPALIVE, null)
                        .eventLoopGroup(eventLoop)
                        .overrideAuthority("localhost")
                        .usePlaintext()
                        .build();
                try {
                    var _ = IdentityGrpc.newBlockingStub(channel)
                            .withDeadlineAfter(PROBE_TIMEOUT)
                            .probe(ProbeRequest.getDefaultInstance());
                } catch (StatusRuntimeException e) {
                    throw new IOException(
                            "the CSI driver does not answer on " + socket(kubelet, driver) + ": " + e.getMessage(), e);
                } finally {
                    channel.shutdownNow();
                }
            }
        } finally {
            var _ = eventLoop.shutdownGracefully(0, 1, TimeUnit.SECONDS);
        }
    }

    /** The socket for inline volumes. */
    public Path socket() {
        return socket(settings.kubelet, INLINE);
    }

    /** Waits until kubelet rejects the driver, and returns its reason. */
    public String awaitRejection() throws InterruptedException {
        return rejections.take();
    }

    static <T> void reply(StreamObserver<T> observer, T response) {
        observer.onNext(response);
        observer.onCompleted();
    }

    /** Removes the sockets, which makes kubelet forget the driver. Mounts stay. */
    @Override
    public void close() {
        if (closed.getAndSet(true)) {
            return;
        }
        for (Path socket : servers.keySet()) {
            try {
                Files.deleteIfExists(socket);
            } catch (IOException e) {
                log.warn("cannot remove the socket: {}", e.toString());
            }
        }
        watch.close();
        socketSync.close();
        sweeps.close();
        sweeper.close();
        servers.values().forEach(Server::shutdown);
        node.close();
        try {
            for (Server server : servers.values()) {
                var _ = server.awaitTermination(1, TimeUnit.SECONDS);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        servers.values().forEach(Server::shutdownNow);
        var _ = eventLoop.shutdownGracefully(0, 1, TimeUnit.SECONDS);
    }

    private final class Registration extends RegistrationGrpc.RegistrationImplBase {
        private final String driver;

        Registration(String driver) {
            this.driver = driver;
        }

        @Override
        public void getInfo(InfoRequest request, StreamObserver<PluginInfo> observer) {
            reply(
                    observer,
                    PluginInfo.newBuilder()
                            .setType("CSIPlugin")
                            .setName(driver)
                            .setEndpoint(socket(settings.kubelet, driver).toString())
                            .addSupportedVersions("1.0.0")
                            .build());
        }

        @Override
        public void notifyRegistrationStatus(
                RegistrationStatus status, StreamObserver<RegistrationStatusResponse> observer) {
            reply(observer, RegistrationStatusResponse.getDefaultInstance());
            if (status.getPluginRegistered()) {
                log.info("registered with kubelet as {}", driver);
                health.registered();
            } else {
                var _ = rejections.offer(status.getError());
            }
        }
    }

    private final class Identity extends IdentityGrpc.IdentityImplBase {
        private final String driver;

        Identity(String driver) {
            this.driver = driver;
        }

        @Override
        public void getPluginInfo(GetPluginInfoRequest request, StreamObserver<GetPluginInfoResponse> observer) {
            reply(
                    observer,
                    GetPluginInfoResponse.newBuilder()
                            .setName(driver)
                            .setVendorVersion(settings.version)
                            .build());
        }

        @Override
        public void getPluginCapabilities(
                GetPluginCapabilitiesRequest request, StreamObserver<GetPluginCapabilitiesResponse> observer) {
            reply(observer, GetPluginCapabilitiesResponse.getDefaultInstance());
        }

        @Override
        public void probe(ProbeRequest request, StreamObserver<ProbeResponse> observer) {
            node.cancelAbandoned(); // needs the locks that every call needs
            reply(observer, ProbeResponse.getDefaultInstance());
        }
    }
}
