package ringpull.host.containerd;

import containerd.services.content.v1.ContentGrpc;
import containerd.services.content.v1.ListStatusesRequest;
import containerd.services.content.v1.ListStatusesResponse;
import containerd.services.content.v1.Status;
import containerd.services.namespaces.v1.ListNamespacesRequest;
import containerd.services.namespaces.v1.ListNamespacesResponse;
import containerd.services.namespaces.v1.Namespace;
import containerd.services.namespaces.v1.NamespacesGrpc;
import io.grpc.Server;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerDomainSocketChannel;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import ringpull.core.blob.Digest;

/** What stands in for containerd where only its ingests are looked at: its socket, and files under its root. */
final class ListedIngests implements AutoCloseable {
    private static final String NAMESPACE = "k8s.io";

    private final EventLoopGroup eventLoop = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
    private final List<Status> statuses = new CopyOnWriteArrayList<>();
    private final Path root;
    private final Server server;

    ListedIngests(Path root) throws IOException {
        this.root = root;
        server = NettyServerBuilder.forAddress(UnixDomainSocketAddress.of(socket()))
                .channelType(NioServerDomainSocketChannel.class)
                .withChildOption(ChannelOption.SO_KEEPALIVE, null)
                .bossEventLoopGroup(eventLoop)
                .workerEventLoopGroup(eventLoop)
                .addService(new Namespaces())
                .addService(new Content())
                .build()
                .start();
    }

    Path socket() {
        return root.resolve("s");
    }

    /** A pull of this layer ended when these bytes were there. */
    void add(Digest layer, byte[] part, long total) throws IOException {
        String ref = "layer-" + layer;
        Path ingests = root.resolve("io.containerd.content.v1.content/ingest");
        Path ingest = Files.createDirectories(ingests.resolve(String.valueOf(statuses.size())));
        Files.writeString(ingest.resolve("ref"), NAMESPACE + "/1/" + ref);
        Files.write(ingest.resolve("data"), part);
        statuses.add(Status.newBuilder()
                .setRef(ref)
                .setOffset(part.length)
                .setTotal(total)
                .build());
    }

    private static final class Namespaces extends NamespacesGrpc.NamespacesImplBase {
        @Override
        public void list(ListNamespacesRequest request, StreamObserver<ListNamespacesResponse> asker) {
            asker.onNext(ListNamespacesResponse.newBuilder()
                    .addNamespaces(Namespace.newBuilder().setName(NAMESPACE))
                    .build());
            asker.onCompleted();
        }
    }

    private final class Content extends ContentGrpc.ContentImplBase {
        @Override
        public void listStatuses(ListStatusesRequest request, StreamObserver<ListStatusesResponse> asker) {
            asker.onNext(
                    ListStatusesResponse.newBuilder().addAllStatuses(statuses).build());
            asker.onCompleted();
        }
    }

    @Override
    public void close() {
        server.shutdownNow();
        var _ = eventLoop.shutdownGracefully(0, 1, TimeUnit.SECONDS);
    }
}
