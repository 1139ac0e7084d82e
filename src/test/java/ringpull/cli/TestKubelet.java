package ringpull.cli;

import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioDomainSocketChannel;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import ringpull.origin.bucket.TokenServers;
import ringpull.v1.kubelet.NodeGrpc;
import ringpull.v1.kubelet.NodePublishVolumeRequest;
import ringpull.v1.kubelet.NodeUnpublishVolumeRequest;
import ringpull.volume.csi.AllowList;
import ringpull.volume.csi.CsiServer;
import ringpull.volume.csi.CsiVolumes;
import ringpull.volume.csi.NamespaceLimits;
import ringpull.volume.csi.PublishList;

/** Calls a CSI driver as kubelet does, over the socket in its folder. */
public final class TestKubelet implements AutoCloseable {
    public static final String NAMESPACE = "team-a";

    /** The limits of the next driver, by namespace. */
    public final Map<String, Long> limitBytes = new HashMap<>();

    /** The next driver releases a volume's space before it answers, unless a test shortens this. */
    public Duration releaseWait = Duration.ofMinutes(1);

    /** The settings of the next driver. */
    public PublishList publishList = PublishList.NONE;

    public TokenServers servers = TokenServers.STANDARD;

    public Map<String, String> environment = Map.of();

    private final Path root;
    private final EventLoopGroup eventLoop = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
    private final ManagedChannel channel;

    public TestKubelet(Path root) throws IOException {
        this.root = root;
        Files.createDirectories(root.resolve("plugins_registry"));
        channel = NettyChannelBuilder.forAddress(
                        UnixDomainSocketAddress.of(root.resolve("plugins_registry/ringpull.sock")))
                .channelType(NioDomainSocketChannel.class)
                .withOption(ChannelOption.SO_KEEPALIVE, null)
                .eventLoopGroup(eventLoop)
                .overrideAuthority("localhost")
                .usePlaintext()
                .build();
    }

    /** Starts the driver in this process. */
    public CsiServer startDriver(Path socket, Path state, String... allowed) throws IOException {
        CsiServer server = CsiServer.start(
                new CsiServer.Settings(root, requests(), "node-1", "1.2.3", releaseWait),
                new CsiVolumes(
                        socket,
                        state,
                        AllowList.parse(List.of(allowed)),
                        publishList,
                        new NamespaceLimits(limitBytes),
                        servers,
                        environment));
        channel.enterIdle();
        return server;
    }

    public Path requests() {
        return root.resolveSibling(root.getFileName() + "-requests");
    }

    public ManagedChannel channel() {
        return channel;
    }

    public Path target(String pod) {
        return root.resolve("pods/" + pod + "/volumes/kubernetes.io~csi/model/mount");
    }

    /** A read-only volume of the Pod with this UID. */
    public NodePublishVolumeRequest.Builder volume(String pod, String source) throws IOException {
        Files.createDirectories(target(pod).resolveSibling(""));
        return NodePublishVolumeRequest.newBuilder()
                .setVolumeId("csi-" + pod)
                .setTargetPath(target(pod).toString())
                .setReadonly(true)
                .putVolumeContext("source", source)
                .putVolumeContext("csi.storage.k8s.io/ephemeral", "true")
                .putVolumeContext("csi.storage.k8s.io/pod.uid", pod)
                .putVolumeContext("csi.storage.k8s.io/pod.name", pod)
                .putVolumeContext("csi.storage.k8s.io/pod.namespace", NAMESPACE);
    }

    /** Makes one call, with kubelet's deadline. */
    public Status publish(NodePublishVolumeRequest.Builder volume) {
        return publish(volume, Duration.ofMinutes(2));
    }

    public Status publish(NodePublishVolumeRequest.Builder volume, Duration deadline) {
        try {
            var _ = NodeGrpc.newBlockingStub(channel)
                    .withDeadlineAfter(deadline)
                    .nodePublishVolume(volume.build());
            return Status.OK;
        } catch (StatusRuntimeException e) {
            return e.getStatus();
        }
    }

    public void unpublish(String pod) {
        var _ = NodeGrpc.newBlockingStub(channel)
                .withDeadlineAfter(Duration.ofMinutes(1))
                .nodeUnpublishVolume(NodeUnpublishVolumeRequest.newBuilder()
                        .setVolumeId("csi-" + pod)
                        .setTargetPath(target(pod).toString())
                        .build());
    }

    @Override
    public void close() {
        channel.shutdownNow();
        var _ = eventLoop.shutdownGracefully(0, 1, TimeUnit.SECONDS);
    }
}
