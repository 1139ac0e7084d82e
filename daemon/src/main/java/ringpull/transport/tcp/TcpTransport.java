package ringpull.transport.tcp;

import com.google.common.collect.MapMaker;
import io.netty.bootstrap.Bootstrap;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.EventLoop;
import io.netty.handler.codec.DecoderException;
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpMessage;
import io.netty.handler.codec.http.HttpRequestEncoder;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseDecoder;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.ssl.ReferenceCountedOpenSslEngine;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.concurrent.Future;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.limits.Job;
import ringpull.core.limits.Pools;
import ringpull.core.limits.RunningTime;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.tls.PeerTls;
import ringpull.transport.ReadSink;
import ringpull.transport.TransferException;
import ringpull.transport.Transport;
import ringpull.transport.session.Admission;
import ringpull.transport.session.HolderSessions;

/**
 * Reads ranges over HTTP/1.1 on persistent connections, several per holder. The event loops receive the bytes and write
 * them directly to their destination.
 */
public final class TcpTransport implements Transport {
    /** Maximum depth of the search for an exception's root cause. */
    private static final int CAUSES_MAX = 16;

    private static final Duration CLOSE_WAIT_MAX = Duration.ofSeconds(5);

    private final @Nullable SslContext tls;
    private final HolderSessions sessions;
    private final LongSupplier nanoTime;
    private final Timeouts timeouts;
    private final Limits limits;
    private final EventLoops loops;
    private final LoopChoice loopChoice;

    /** Runs the timers, so that an idle daemon starts no other loop. */
    private final EventLoop timers;

    private final Bootstrap bootstrap;
    private final ConnectionPool pool;
    private final SilentHolders silent;

    private final Map<InetSocketAddress, HolderQueue> queues =
            new MapMaker().weakValues().makeMap();

    /** Also stops while an event loop waits for the disk. */
    private final RunningTime runningTime;

    /**
     * Limits for connections to holders.
     *
     * @param perHolder the connections to one holder, without those that only small blobs may use
     * @param idle how long an unused connection is kept open
     * @param delayedRetries how often a read is resumed after failures that this node's own delays explain
     */
    record Limits(int perHolder, int total, Duration idle, int delayedRetries) {
        static final Limits DEFAULT =
                new Limits(ConnectionPool.PER_HOLDER_MAX, ConnectionPool.TOTAL_MAX, Duration.ofSeconds(45), 3);
    }

    /**
     * Creates a transport for a ring in which no data port requires a session.
     *
     * @param nanoTime a monotonic clock, like {@link System#nanoTime}
     * @throws IOException if TLS or the configured I/O backend cannot be initialized
     */
    public TcpTransport(Optional<PeerTls> tls, Config.Io io, LongSupplier nanoTime, Timeouts timeouts)
            throws IOException {
        this(tls, io, new HolderSessions(Admission.NONE, nanoTime), nanoTime, timeouts);
    }

    /**
     * Creates a transport for a ring in which some data ports may be plain text, and so require a session.
     *
     * @param nanoTime a monotonic clock, like {@link System#nanoTime}
     * @throws IOException if TLS or the configured I/O backend cannot be initialized
     */
    public TcpTransport(
            Optional<PeerTls> tls, Config.Io io, HolderSessions sessions, LongSupplier nanoTime, Timeouts timeouts)
            throws IOException {
        this(tls, io, sessions, nanoTime, timeouts, Limits.DEFAULT);
    }

    TcpTransport(
            Optional<PeerTls> tls,
            Config.Io io,
            HolderSessions sessions,
            LongSupplier nanoTime,
            Timeouts timeouts,
            Limits limits)
            throws IOException {
        this.sessions = sessions;
        this.nanoTime = nanoTime;
        this.tls = tls.isPresent() ? tls.get().dataClient() : null;
        this.timeouts = timeouts;
        this.limits = limits;
        NettyIo netty = NettyIo.of(io);
        this.pool = new ConnectionPool(
                this::connect, limits.perHolder() + HolderQueue.CONNECTIONS_FOR_SMALL_BLOBS, limits.total());
        this.loops = netty.loops(Pools.eventLoops(), "receive");
        this.timers = loops.threads().next();
        this.runningTime = timeouts.clock().beatingOn(this::afterBeat);
        this.silent = new SilentHolders(runningTime, timeouts);
        this.loopChoice = new LoopChoice(loops.threads());
        this.bootstrap = new Bootstrap()
                .channel(netty.connection())
                .option(ChannelOption.TCP_NODELAY, true)
                .option(ChannelOption.SO_KEEPALIVE, true);
        long sweepNanos = limits.idle().toNanos() / 4;
        var _ = timers.scheduleWithFixedDelay(
                new Job("idle-connections").guard(this::closeIdle), sweepNanos, sweepNanos, TimeUnit.NANOSECONDS);
    }

    private void afterBeat(Runnable task) {
        later(RunningTime.BEAT.toNanos(), () -> loopChoice.afterTurns(task));
    }

    private void later(long nanos, Runnable task) {
        try {
            var _ = timers.schedule(task, nanos, TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException e) {
            // The transport was closed.
        }
    }

    /** Returns the TLS handshake, which is complete at once on a plain connection. */
    private Future<?> prepare(
            Channel channel,
            InetSocketAddress holder,
            HolderSessions.@Nullable Held session,
            @Nullable Greeting greeting) {
        loops.own(channel);
        ChannelPipeline pipeline = channel.pipeline();
        boolean isEncrypted = tls != null && session == null;
        TcpConnection connection = new TcpConnection(holder, channel, isEncrypted, timeouts, session, nanoTime);
        pipeline.addLast(connection.gate());
        Future<?> handshake = channel.newSucceededFuture();
        if (tls != null && session == null) {
            SslHandler handler = tls.newHandler(channel.alloc());
            handshake = handler.handshakeFuture();
            handler.setHandshakeTimeoutMillis(timeouts.millis(Wait.PEER_CONNECT));
            if (handler.engine() instanceof ReferenceCountedOpenSslEngine engine) {
                pipeline.addLast(new TlsDecoder(engine, connection));
            }
            pipeline.addLast(handler);
        }
        pipeline.addLast(new HttpRequestEncoder(), new ResponseDecoder(connection));
        if (greeting != null) {
            pipeline.addLast(greeting);
        }
        pipeline.addLast(connection);
        return handshake;
    }

    ConnectionPool pool() {
        return pool;
    }

    private void closeIdle() {
        pool.closeIdleSince(nanoTime.getAsLong() - limits.idle().toNanos());
    }

    @Override
    public String name() {
        return "tcp";
    }

    @Override
    public void read(InetSocketAddress holder, Digest blob, ByteRange range, ReadSink sink)
            throws TransferException, InterruptedException {
        HolderQueue.Turn turn = queues.computeIfAbsent(
                        holder, _ -> new HolderQueue(limits.perHolder(), nanoTime, this::later))
                .awaitTurn(sink.priority(), range.length());
        SilentHolders.Reads reads = silent.begin(holder);
        Runnable onResponse = () -> {
            reads.received();
            turn.responded();
        };
        try (turn) {
            ByteRange rest = range;
            for (int retries = 0; rest.length() > 0; retries++) {
                RunningTime.Stopwatch watch = runningTime.start();
                RangeRequest request = new RangeRequest(blob, rest, sink, onResponse);
                try {
                    ConnectionPool.Lease lease = pool.take(holder);
                    Optional<TransferException> failure = run(lease, request, turn);
                    if (failure.isPresent()
                            && (!lease.fresh() || lease.connection().isSessionRefused())) {
                        // Retry once: the holder may close an idle connection or end the session at any time.
                        request = new RangeRequest(blob, rest, sink, onResponse);
                        failure = run(pool.takeFresh(holder), request, turn);
                    }
                    if (failure.isPresent()) {
                        throw failure.get();
                    }
                } catch (TransferException.Unreachable e) {
                    if (retries == limits.delayedRetries() || !watch.wasDelayed()) {
                        throw e;
                    }
                }
                rest = request.rest();
            }
        } finally {
            silent.end(reads);
        }
    }

    @Override
    public boolean isSilent(InetSocketAddress holder) {
        return silent.contains(holder);
    }

    private Optional<TransferException> run(ConnectionPool.Lease lease, RangeRequest request, HolderQueue.Turn turn)
            throws TransferException, InterruptedException {
        try {
            turn.began(lease.connection().gate());
            return lease.connection().run(request);
        } finally {
            turn.ended(lease.connection().gate());
            pool.giveBack(lease.connection(), nanoTime.getAsLong());
        }
    }

    private TcpConnection connect(InetSocketAddress holder) throws TransferException, InterruptedException {
        if (!sessions.isPlain(holder)) {
            return open(holder, null).orElseThrow(() -> new IllegalStateException("refused without a session"));
        }
        HolderSessions.Held session = sessions.get(holder);
        Optional<TcpConnection> connection = open(holder, session);
        if (connection.isEmpty() && session.hasWorked()) {
            session = sessions.get(holder);
            connection = open(holder, session);
        }
        return connection.orElseThrow(
                () -> new TransferException.Unreachable(holder + " rejected the session that it has just granted"));
    }

    /** Opens a connection that is ready for a request. Returns empty if the holder rejects the session. */
    private Optional<TcpConnection> open(InetSocketAddress holder, HolderSessions.@Nullable Held session)
            throws TransferException, InterruptedException {
        EventLoop loop = loopChoice.take(holder);
        Greeting greeting = session == null
                ? null
                : new Greeting(
                        DataProtocol.host(holder),
                        session.session(),
                        timeouts.nanos(Wait.PEER_CONNECT),
                        loop.newPromise());
        // A failed handshake closes the channel and empties its pipeline, so its cause cannot be found there later.
        AtomicReference<Future<?>> handshake = new AtomicReference<>();
        ChannelFuture connecting = bootstrap
                .clone(loop)
                .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, timeouts.millis(Wait.PEER_CONNECT))
                .handler(new ChannelInitializer<Channel>() {
                    @Override
                    protected void initChannel(Channel channel) {
                        handshake.set(prepare(channel, holder, session, greeting));
                    }
                })
                .connect(holder);
        Channel channel = connecting.channel();
        var _ = channel.closeFuture().addListener(_ -> loopChoice.giveBack(loop, holder));
        boolean ready = false;
        try {
            await(connecting, holder, "cannot be reached");
            await(Objects.requireNonNull(handshake.get()), holder, "failed the TLS handshake");
            Optional<RequestMac> macs = Optional.empty();
            if (session != null && greeting != null) {
                await(greeting.ended(), holder, "refused access");
                macs = greeting.ended().getNow();
                if (macs.isEmpty()) {
                    session.refuse();
                    return Optional.empty();
                }
                session.work();
            }
            // The handler is missing if the channel has already been closed.
            TcpConnection connection = channel.pipeline().get(TcpConnection.class);
            if (connection == null) {
                throw new TransferException.Unreachable(holder + " closed the connection");
            }
            macs.ifPresent(connection::authenticateWith);
            ready = true;
            return Optional.of(connection);
        } finally {
            if (!ready) {
                var _ = channel.close();
            }
        }
    }

    private static void await(Future<?> future, InetSocketAddress holder, String failed)
            throws TransferException, InterruptedException {
        future.await();
        if (!future.isSuccess()) {
            Throwable cause = future.cause();
            throw new TransferException.Unreachable(
                    holder + " " + failed + ": " + (cause == null ? "cancelled" : root(cause)), cause);
        }
    }

    /** Returns the root cause's message, because TLS engines wrap certificate errors in generic exceptions. */
    private static String root(Throwable failure) {
        Throwable cause = failure;
        String description = failure.getMessage();
        for (int depth = 0; cause.getCause() != null && depth < CAUSES_MAX; depth++) {
            cause = cause.getCause();
            description = cause.getMessage() == null ? description : cause.getMessage();
        }
        return description == null ? cause.getClass().getSimpleName() : description;
    }

    /** Closes every connection. Reads in progress fail as unreachable. */
    @Override
    public void close() {
        pool.close();
        try {
            loops.close(CLOSE_WAIT_MAX);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Decodes a holder's responses, but leaves the body of a 206 to the connection. The connection counts those bytes, so it can also
     * receive them without the pipeline.
     */
    private static final class ResponseDecoder extends HttpResponseDecoder {
        private final TcpConnection connection;

        ResponseDecoder(TcpConnection connection) {
            super(new HttpDecoderConfig()
                    .setMaxInitialLineLength(DataProtocol.LINE_BYTES_MAX)
                    .setMaxHeaderSize(DataProtocol.HEADERS_BYTES_MAX));
            this.connection = connection;
        }

        @Override
        protected boolean isContentAlwaysEmpty(HttpMessage message) {
            return (message instanceof HttpResponse head
                            && head.status().equals(HttpResponseStatus.PARTIAL_CONTENT)
                            && !HttpUtil.isTransferEncodingChunked(head))
                    || super.isContentAlwaysEmpty(message);
        }

        @Override
        protected void decode(ChannelHandlerContext context, ByteBuf bytes, List<Object> messages) throws IOException {
            if (connection.isInBody()) {
                connection.receive(into -> {
                    int length = Math.min(into.remaining(), bytes.readableBytes());
                    bytes.readBytes(into.slice(into.position(), length));
                    into.position(into.position() + length);
                });
                return;
            }
            try {
                super.decode(context, bytes, messages);
            } catch (Exception e) { // as Netty declares it
                throw new DecoderException(e);
            }
        }
    }
}
