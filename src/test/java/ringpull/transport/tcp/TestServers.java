package ringpull.transport.tcp;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.Optional;
import java.util.function.LongConsumer;
import ringpull.core.config.Config;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.Timeouts;
import ringpull.core.tls.PeerTls;
import ringpull.transport.ChunkSource;
import ringpull.transport.session.Sessions;

/** Data ports without a rate limit. */
final class TestServers {
    private TestServers() {}

    static ChunkServer bind(
            InetSocketAddress address, ChunkSource source, Optional<PeerTls> tls, Config.Io io, LongConsumer served)
            throws IOException {
        return ChunkServer.bind(address, source, tls, io, RateLimiter.NONE, served, Timeouts.STRETCHED);
    }

    static ChunkServer bind(
            InetSocketAddress address,
            ChunkSource source,
            Optional<PeerTls> tls,
            Config.Io io,
            LongConsumer served,
            ChunkServer.Limits limits)
            throws IOException {
        return new ChunkServer(
                address, source, tls, Optional.empty(), NettyIo.of(io), limits, RateLimiter.NONE, served);
    }

    static ChunkServer bindPlain(
            InetSocketAddress address, ChunkSource source, Sessions sessions, Config.Io io, LongConsumer served)
            throws IOException {
        return ChunkServer.bindPlain(address, source, sessions, io, RateLimiter.NONE, served, Timeouts.STRETCHED);
    }

    static ChunkServer bindPlain(
            InetSocketAddress address,
            ChunkSource source,
            Sessions sessions,
            Config.Io io,
            LongConsumer served,
            ChunkServer.Limits limits)
            throws IOException {
        return new ChunkServer(
                address,
                source,
                Optional.empty(),
                Optional.of(sessions),
                NettyIo.of(io),
                limits,
                RateLimiter.NONE,
                served);
    }
}
