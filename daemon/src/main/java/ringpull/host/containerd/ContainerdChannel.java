package ringpull.host.containerd;

import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.MetadataUtils;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.PooledByteBufAllocator;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioDomainSocketChannel;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;

/** A gRPC channel to containerd's socket. */
final class ContainerdChannel implements AutoCloseable {
    static final Metadata.Key<String> NAMESPACE =
            Metadata.Key.of("containerd-namespace", Metadata.ASCII_STRING_MARSHALLER);

    private static final int REPLY_BYTES_MAX = 16 << 20;

    /** One pool with pieces of 2 MiB. gRPC's default would keep such a piece for each of several pools, because each channel has a new thread. */
    private static final ByteBufAllocator BUFFERS = new PooledByteBufAllocator(false, 1, 0, 8 << 10, 8, 0, 0, false);

    private final Path socket;
    private final EventLoopGroup eventLoop =
            new MultiThreadIoEventLoopGroup(1, new DefaultThreadFactory("containerd", true), NioIoHandler.newFactory());
    private final ManagedChannel channel;

    ContainerdChannel(Path socket) {
        this.socket = socket;
        channel = NettyChannelBuilder.forAddress(UnixDomainSocketAddress.of(socket))
                .channelType(NioDomainSocketChannel.class)
                // gRPC sets this TCP option. null removes it, or Netty would log a warning.
                .withOption(ChannelOption.SO_KEEPALIVE, null)
                .withOption(ChannelOption.ALLOCATOR, BUFFERS)
                .eventLoopGroup(eventLoop)
                .overrideAuthority("localhost")
                .usePlaintext()
                .maxInboundMessageSize(REPLY_BYTES_MAX)
                .build();
    }

    /**
     * Creates the channel. It connects on the first call.
     *
     * @throws IOException if the socket does not exist or is not accessible
     */
    static ContainerdChannel open(Path socket) throws IOException {
        if (!Files.exists(socket)) {
            throw new IOException("there is no socket " + socket
                    + ": check that containerd is running, and that this is its address");
        }
        if (!Files.isWritable(socket)) {
            throw new IOException("containerd's socket " + socket + " is for root only: run this as root");
        }
        return new ContainerdChannel(socket);
    }

    ManagedChannel channel() {
        return channel;
    }

    /** Returns a channel that adds these headers, such as the namespace, to every call. */
    Channel with(Metadata headers) {
        return ClientInterceptors.intercept(channel, MetadataUtils.newAttachHeadersInterceptor(headers));
    }

    /** Converts a failed call into an exception with a message for the user. */
    IOException failure(Status status, Exception cause) {
        if (status.getCode() == Status.Code.UNAVAILABLE && status.getCause() instanceof IOException) {
            return new IOException(
                    "cannot connect to containerd's socket " + socket + ": is containerd running?", cause);
        }
        String message = status.getDescription() == null ? status.getCode().toString() : status.getDescription();
        return new IOException("containerd at " + socket + " returned an error: " + message, cause);
    }

    @Override
    public void close() {
        channel.shutdownNow();
        var _ = eventLoop.shutdownGracefully(0, 1, TimeUnit.SECONDS);
    }
}
