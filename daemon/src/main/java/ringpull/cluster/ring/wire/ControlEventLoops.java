package ringpull.cluster.ring.wire;

import io.grpc.netty.NettyServerBuilder;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.ServerChannel;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.io.Closeable;
import java.net.InetSocketAddress;
import java.util.concurrent.TimeUnit;
import ringpull.core.limits.ConnectionTable;
import ringpull.core.tls.PeerTls;

/**
 * Dedicated event loops for the control port, which register every connection with {@link PeerTls}. A connection must
 * be closed when the peer's certificate is revoked, and gRPC cannot close individual connections.
 */
final class ControlEventLoops implements Closeable {
    /** Maximum number of unfinished TLS handshakes. Any host that reaches the port can start one. */
    static final int HANDSHAKES_MAX = 1024;

    private static final int THREADS = 2;
    private static final long CLOSE_SECONDS = 2;

    private final EventLoopGroup listener;
    private final EventLoopGroup connections;

    /** The table needs no clock, because a handshake has its own timeout and never counts as unused. */
    private final ConnectionTable handshakes = new ConnectionTable(HANDSHAKES_MAX, () -> 0);

    private ControlEventLoops(IoHandlerFactory io, PeerTls tls) {
        listener = new MultiThreadIoEventLoopGroup(1, new DefaultThreadFactory("ring-listen", true), io);
        connections = new MultiThreadIoEventLoopGroup(THREADS, new DefaultThreadFactory("ring-serve", true), io) {
            @Override
            public ChannelFuture register(Channel connection) {
                tls.watch(connection);
                // gRPC adds its TLS handler when the connection becomes active, which follows the registration.
                return super.register(connection).addListener(registered -> {
                    if (registered.isSuccess()) {
                        connection.eventLoop().execute(() -> limitHandshake(connection));
                    }
                });
            }
        };
    }

    private void limitHandshake(Channel connection) {
        SslHandler ssl = connection.pipeline().get(SslHandler.class);
        if (ssl == null || !(connection.remoteAddress() instanceof InetSocketAddress remote)) {
            return; // already closed
        }
        Runnable close = () -> {
            var _ = connection.close();
        };
        handshakes
                .admit(remote.getAddress(), close)
                .ifPresentOrElse(
                        place -> {
                            place.enter(ConnectionTable.State.WORKING);
                            ssl.handshakeFuture().addListener(ended -> place.remove());
                        },
                        close);
    }

    /** Configures the server with new event loops and with TLS. */
    static ControlEventLoops under(NettyServerBuilder server, PeerTls tls) {
        boolean epoll = Epoll.isAvailable();
        ControlEventLoops loops =
                new ControlEventLoops(epoll ? EpollIoHandler.newFactory() : NioIoHandler.newFactory(), tls);
        Class<? extends ServerChannel> channel = epoll ? EpollServerSocketChannel.class : NioServerSocketChannel.class;
        server.channelType(channel)
                .bossEventLoopGroup(loops.listener)
                .workerEventLoopGroup(loops.connections)
                .sslContext(tls.controlServer());
        return loops;
    }

    @Override
    public void close() {
        var _ = listener.shutdownGracefully(0, CLOSE_SECONDS, TimeUnit.SECONDS);
        var _ = connections.shutdownGracefully(0, CLOSE_SECONDS, TimeUnit.SECONDS);
    }
}
