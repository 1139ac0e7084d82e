package ringpull.transport.tcp;

import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOption;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.unix.IntegerUnixChannelOption;
import io.netty.handler.codec.http.DefaultFullHttpRequest;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.util.concurrent.ScheduledFuture;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.transport.TransferException;
import ringpull.transport.session.HolderSessions;

/**
 * A connection to a holder, which carries one request at a time. Apart from {@link #run}, {@link #close} and the
 * accessors, everything runs on its event loop, including the writes to the {@link ReadSink}. A write that blocks on
 * disk I/O therefore delays the loop's other connections, and their holders too.
 */
final class TcpConnection extends SimpleChannelInboundHandler<HttpObject> {
    /** A holder that sends fewer bytes than this within the stall timeout is considered stalled. */
    static final int PROGRESS_BYTES_MIN = 16 << 10;

    /** If the timer is late by more than this, the local event loop was busy, and the holder is not blamed. */
    private static final long LATE_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    /**
     * The divisor of the stall timeout after which the bytes of a slow holder are read, although they are below the low-water mark.
     */
    private static final int GATHER_ONE_IN = 6;

    private final InetSocketAddress holder;
    private final LowWaterMark lowWater;
    private final SocketReads reads;
    private final ReadGate gate;
    private final Channel channel;

    private final Timeouts timeouts;
    private final long checkNanos;
    private final HolderSessions.@Nullable Held session;
    private final LongSupplier nanoTime;
    private @Nullable RequestMac mac;
    private volatile boolean reusable = true;

    private @Nullable RangeRequest request;
    private @Nullable ScheduledFuture<?> timer;
    private @Nullable HttpResponse refusal;
    private @Nullable TransferException lost;
    private final StringBuilder refusalText = new StringBuilder();
    private boolean answered;

    /** The remaining bytes of the range, once the holder has begun to send it. */
    private long comingBytes;

    private long movedBytes;
    private long movedAtNanos;

    /**
     * @param isEncrypted whether the connection uses TLS
     * @param session null if the connection uses TLS, or the ring has no certificates
     * @param nanoTime a monotonic clock, like {@link System#nanoTime}
     */
    TcpConnection(
            InetSocketAddress holder,
            Channel channel,
            boolean isEncrypted,
            Timeouts timeouts,
            HolderSessions.@Nullable Held session,
            LongSupplier nanoTime) {
        this.holder = holder;
        this.channel = channel;
        this.lowWater = new LowWaterMark(channel, isEncrypted);
        this.reads = new SocketReads(channel, isEncrypted);
        this.gate = new ReadGate(channel);
        this.timeouts = timeouts;
        this.checkNanos = timeouts.fixed().nanos(Wait.PEER_STALL) / GATHER_ONE_IN;
        this.session = session;
        this.nanoTime = nanoTime;
    }

    /** Sets the MAC generator for requests. Must be called before the first request. */
    void authenticateWith(RequestMac macs) {
        mac = macs;
    }

    InetSocketAddress holder() {
        return holder;
    }

    ReadGate gate() {
        return gate;
    }

    /** Whether the connection can carry another request. */
    boolean isReusable() {
        return reusable && channel.isActive() && (session == null || !session.isOver());
    }

    /** Whether the holder has rejected the session. */
    boolean isSessionRefused() {
        return session != null && session.isRefused();
    }

    void close() {
        reusable = false;
        var _ = channel.close();
    }

    /**
     * Sends a request and waits for it to end. Returns the failure instead of throwing it if the connection closed
     * before any response, or if the holder rejected the session.
     */
    Optional<TransferException> run(RangeRequest next) throws TransferException, InterruptedException {
        try {
            channel.eventLoop().execute(() -> begin(next));
        } catch (RejectedExecutionException e) {
            throw new TransferException.Unreachable("the transport was closed", e);
        }
        try {
            return next.await();
        } catch (InterruptedException e) {
            next.abandon();
            close();
            throw e;
        }
    }

    private void begin(RangeRequest next) {
        if (!channel.isActive()) {
            TransferException why = lost;
            next.unanswered(why != null ? why : new TransferException.Unreachable(holder + " closed the connection"));
            return;
        }
        request = next;
        answered = false;

        progressed();
        timer = channel.eventLoop().schedule(this::check, checkNanos, TimeUnit.NANOSECONDS);
        HttpRequest head =
                new DefaultFullHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.GET, DataProtocol.path(next.blob()));
        head.headers()
                .set(HttpHeaderNames.HOST, DataProtocol.host(holder))
                .set(HttpHeaderNames.RANGE, DataProtocol.range(next.range()));
        RequestMac macs = mac;
        if (macs != null) {
            head.headers()
                    .set(
                            HttpHeaderNames.AUTHORIZATION,
                            DataProtocol.AUTH_SCHEME + macs.next(next.blob(), next.range()));
        }
        var _ = channel.writeAndFlush(head);
    }

    private void progressed() {
        movedBytes = 0;
        movedAtNanos = nanoTime.getAsLong();
    }

    private void check() {
        RangeRequest running = request;
        if (running == null) {
            return;
        }
        if (!channel.config().isAutoRead()) {
            progressed(); // this node has paused the read
        }
        long stallNanos = timeouts.nanos(Wait.PEER_STALL);
        long lateNanos = nanoTime.getAsLong() - movedAtNanos - stallNanos;
        if (lateNanos >= 0 && lateNanos < LATE_NANOS) {
            unreachable("sent nothing, or nearly nothing, for " + TimeUnit.NANOSECONDS.toMillis(stallNanos) + " ms");
            return;
        }
        if (lateNanos >= 0) {
            progressed();
        }
        long stillNanos = nanoTime.getAsLong() - movedAtNanos;
        if (stillNanos >= checkNanos / 2) {
            lowWater.expect(0);
        }
        long waitNanos = Math.min(stallNanos - stillNanos, checkNanos);
        timer = channel.eventLoop().schedule(this::check, waitNanos, TimeUnit.NANOSECONDS);
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext context) throws IOException {
        reads.readBody(this);
        lowWater.expect(comingBytes);
    }

    /** Whether the next bytes belong to the requested range. */
    boolean isInBody() {
        return comingBytes > 0;
    }

    /** Receives bytes of the requested range, if they come next. */
    void receive(RangeRequest.Source source) throws IOException {
        RangeRequest running = request;
        if (running == null || !isInBody()) {
            return;
        }
        running.responded();
        try {
            int length = running.receive(source, channel.alloc());
            if (length < 0) {
                unreachable("is no longer read from");
                return;
            }
            movedBytes += length;
            comingBytes -= length;
        } catch (TransferException.SinkFailed e) {
            fail(e);
            return;
        }
        if (comingBytes == 0) {
            requestEnded();
            running.succeed();
        } else if (movedBytes >= PROGRESS_BYTES_MIN) {
            progressed();
        }
    }

    @Override
    protected void channelRead0(ChannelHandlerContext context, HttpObject message) {
        RangeRequest running = request;
        if (running == null) {
            close();
            return;
        }
        answered = true;
        running.responded();
        if (message.decoderResult().isFailure()) {
            unreachable("sent something that is not HTTP/1.1 within the limits: "
                    + message.decoderResult().cause().getMessage());
            return;
        }
        if (message instanceof HttpResponse head) {
            accept(head, running);
        }
        HttpResponse refused = refusal;
        if (refused != null && message instanceof HttpContent content) {
            refusalText.append(content.content().toString(StandardCharsets.UTF_8));
            if (content instanceof LastHttpContent) {
                refused(refused.status().code());
            }
        }
    }

    /** Checks the response's status and headers. */
    private void accept(HttpResponse head, RangeRequest running) {
        HttpHeaders headers = head.headers();
        long length = HttpUtil.getContentLength(head, -1L);
        int status = head.status().code();
        reusable &= HttpUtil.isKeepAlive(head);
        if (status == 206) {
            String contentRange = headers.get(HttpHeaderNames.CONTENT_RANGE, "");
            if (length == running.range().length()
                    && !HttpUtil.isTransferEncodingChunked(head)
                    && DataProtocol.isContentRange(contentRange, running.range())) {
                comingBytes = length;
                progressed();
                return;
            }
            unreachable("answered " + DataProtocol.range(running.range()) + " with " + length
                    + " bytes, Content-Range: " + contentRange);
            return;
        }
        if (status < 400 || length < 0 || length > DataProtocol.TEXT_BYTES_MAX) {
            unreachable("answered " + status + " instead of 206");
            return;
        }
        refusal = head;
        refusalText.setLength(0);
    }

    private void refused(int status) {
        String text = refusalText.toString().strip().replaceAll("\\p{Cntrl}", "?");
        RangeRequest running = request;
        if (running != null) {
            requestEnded();
            String message = holder + " answered " + status + ": " + text;
            if (status == 401 && session != null) {
                session.refuse();
                close();
                running.unanswered(new TransferException.Unreachable(message));
                return;
            }
            running.fail(
                    switch (status) {
                        case 404 -> new TransferException.NotHeld(message);
                        case 503 -> new TransferException.Busy(message);
                        default -> new TransferException.Unreachable(message);
                    });
        }
    }

    private void unreachable(String what) {
        fail(new TransferException.Unreachable(holder + " " + what));
    }

    /** Fails the request and closes the connection, because more bytes of the response may still arrive. */
    private void fail(TransferException failure) {
        RangeRequest running = request;
        requestEnded();
        close();
        if (running != null) {
            running.fail(failure);
        }
    }

    private void requestEnded() {
        lowWater.expect(0);
        reads.release();
        comingBytes = 0;
        request = null;
        refusal = null;
        ScheduledFuture<?> running = timer;
        if (running != null) {
            running.cancel(false);
            timer = null;
        }
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        gone(new TransferException.Unreachable(holder + " closed the connection"));
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        gone(new TransferException.Unreachable(holder + " closed the connection: " + cause.getMessage(), cause));
    }

    private void gone(TransferException failure) {
        if (lost == null) {
            lost = failure;
        }
        RangeRequest running = request;
        if (running != null && !answered) {
            requestEnded();
            close();
            running.unanswered(failure);
        } else {
            fail(failure);
        }
    }

    /**
     * Sets SO_RCVLOWAT, so that the kernel accumulates response bytes before it wakes the reader. A wake-up costs more than
     * processing the few packets that arrive between two wake-ups. Used on the connection's event loop.
     */
    private static final class LowWaterMark {
        /** SOL_SOCKET and SO_RCVLOWAT, the same on x86_64, aarch64 and riscv64. */
        private static final ChannelOption<Integer> OPTION = new IntegerUnixChannelOption("SO_RCVLOWAT", 1, 18);

        private static final int BYTES_MAX = 384 << 10;

        /** More than one TLS record. A partly received record is buffered until it is complete. */
        private static final int TLS_KEEPS_BYTES = 17 << 10;

        private final Channel channel;
        private final int keptBytes;
        private int bytes = 1;

        LowWaterMark(Channel channel, boolean isEncrypted) {
            this.channel = channel;
            this.keptBytes = isEncrypted ? TLS_KEEPS_BYTES : 0;
        }

        /** Sets the mark, given that at least this many bytes are still expected. With 0, any byte wakes the reader. */
        void expect(long comingBytes) {
            int wanted = Math.clamp(comingBytes - keptBytes, 1, BYTES_MAX);
            if (wanted != bytes && channel instanceof EpollSocketChannel && channel.isActive()) {
                channel.config().setOption(OPTION, wanted);
                bytes = wanted;
            }
        }
    }
}
