package ringpull.core.tls;

import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.handler.ssl.ApplicationProtocolNegotiator;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslHandler;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Supplier;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLSessionContext;

/** An {@link SslContext} that uses the current certificates for each new connection. */
final class LiveContext extends SslContext {
    private final Supplier<SslContext> current;
    private final Supplier<Consumer<Channel>> agreed;

    /**
     * @param agreed called when a connection starts; the consumer that it returns receives the channel after a
     *     successful handshake
     */
    LiveContext(Supplier<SslContext> current, Supplier<Consumer<Channel>> agreed) {
        this.current = current;
        this.agreed = agreed;
    }

    private SslHandler notifying(Consumer<Channel> listener, SslHandler handler) {
        handler.handshakeFuture().addListener(handshake -> {
            if (handshake.isSuccess() && handshake.getNow() instanceof Channel channel) {
                listener.accept(channel);
            }
        });
        return handler;
    }

    @Override
    protected SslHandler newHandler(ByteBufAllocator allocator, boolean startTls) {
        Consumer<Channel> listener = agreed.get();
        return notifying(listener, current.get().newHandler(allocator));
    }

    @Override
    protected SslHandler newHandler(ByteBufAllocator allocator, boolean startTls, Executor tasks) {
        Consumer<Channel> listener = agreed.get();
        return notifying(listener, current.get().newHandler(allocator, tasks));
    }

    @Override
    protected SslHandler newHandler(ByteBufAllocator allocator, String host, int port, boolean startTls) {
        Consumer<Channel> listener = agreed.get();
        return notifying(listener, current.get().newHandler(allocator, host, port));
    }

    @Override
    protected SslHandler newHandler(
            ByteBufAllocator allocator, String host, int port, boolean startTls, Executor tasks) {
        Consumer<Channel> listener = agreed.get();
        return notifying(listener, current.get().newHandler(allocator, host, port, tasks));
    }

    @Override
    public SSLEngine newEngine(ByteBufAllocator allocator) {
        return current.get().newEngine(allocator);
    }

    @Override
    public SSLEngine newEngine(ByteBufAllocator allocator, String host, int port) {
        return current.get().newEngine(allocator, host, port);
    }

    @Override
    public boolean isClient() {
        return current.get().isClient();
    }

    @Override
    public List<String> cipherSuites() {
        return current.get().cipherSuites();
    }

    @Override
    @SuppressWarnings("deprecation") // deprecated, but abstract in SslContext
    public ApplicationProtocolNegotiator applicationProtocolNegotiator() {
        return current.get().applicationProtocolNegotiator();
    }

    @Override
    public SSLSessionContext sessionContext() {
        return current.get().sessionContext();
    }
}
