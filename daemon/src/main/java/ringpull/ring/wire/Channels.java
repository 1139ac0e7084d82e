package ringpull.ring.wire;

import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import io.netty.handler.ssl.SslContext;
import java.io.Closeable;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import ringpull.ring.Address;
import ringpull.ring.RingLimits;

/** Connections to other members' control ports: those used last are kept. For any thread. */
final class Channels implements Closeable {
    /** Connections that are kept. */
    static final int CHANNELS_MAX = 64;

    /** Of HTTP/2. Unless it is fixed, gRPC answers messages with pings, to measure the link. */
    static final int WINDOW_BYTES = 1 << 20;

    private static final int METADATA_BYTES = 8 << 10;
    static final long IDLE_MINUTES = 5;

    /** By least recent use. */
    private final LinkedHashMap<Address, ManagedChannel> channels = new LinkedHashMap<>(16, 0.75f, true);

    private final @Nullable SslContext tls;
    private final Executor executor;
    private boolean closed;

    /** @param tls null: plain */
    Channels(@Nullable SslContext tls, Executor executor) {
        this.tls = tls;
        this.executor = executor;
    }

    /** Once this is closed, a connection that is closed, too: calls on it fail. */
    synchronized ManagedChannel to(Address address) {
        if (closed) {
            return connect(address).shutdownNow();
        }
        ManagedChannel channel = channels.computeIfAbsent(address, this::connect);
        if (channels.size() > CHANNELS_MAX) {
            channels.pollFirstEntry().getValue().shutdown();
        }
        return channel;
    }

    /** Calls on it failed: the next one dials anew, instead of waiting for gRPC to retry. */
    synchronized void discard(Address address, ManagedChannel channel) {
        if (channels.remove(address, channel)) {
            channel.shutdown();
        }
    }

    /** Ends every connection once the calls on it have ended: the next ones are made with what is in force now. */
    void renew() {
        takeAll(false).forEach(ManagedChannel::shutdown);
    }

    /** To be ended by the caller, without the lock: callers that hear of it on the same thread come back here. */
    private synchronized List<ManagedChannel> takeAll(boolean last) {
        closed |= last;
        List<ManagedChannel> all = List.copyOf(channels.values());
        channels.clear();
        return all;
    }

    /** A connection of its own, which the caller shuts down. */
    ManagedChannel connect(Address address) {
        NettyChannelBuilder builder = NettyChannelBuilder.forAddress(
                        new InetSocketAddress(InetAddress.ofLiteral(address.host()), address.port()))
                .overrideAuthority("ringpull")
                .executor(executor)
                .flowControlWindow(WINDOW_BYTES)
                .maxInboundMessageSize(RingLimits.MESSAGE_BYTES)
                .maxInboundMetadataSize(METADATA_BYTES)
                .idleTimeout(IDLE_MINUTES, TimeUnit.MINUTES)
                .disableRetry();
        return tls == null
                ? builder.usePlaintext().build()
                : builder.sslContext(tls).build();
    }

    @Override
    public void close() {
        takeAll(true).forEach(ManagedChannel::shutdownNow);
    }
}
