package ringpull.api.mirror;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.socket.DuplexChannel;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.util.ReferenceCountUtil;
import java.io.InputStream;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Objects;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import ringpull.core.limits.ClientShare;
import ringpull.core.limits.ConnectionTable;
import ringpull.core.limits.FoldedLog;

/**
 * One client connection. Requests are answered one at a time, in order. The connection always ends with FIN: the output is
 * shut down first, and further input is discarded until the client closes. Closing a socket with unread input would send a
 * reset, which fails a pull, whereas a pull resumes after FIN. All methods run on the event loop.
 */
final class ClientConnection extends SimpleChannelInboundHandler<HttpObject> {
    private static final FoldedLog log = FoldedLog.of(ClientConnection.class);

    /** The limit on queued pipelined requests. If a client sends more, the connection closes after the queued ones. */
    static final int PIPELINED_MAX = 32;

    private final MirrorServer server;
    private final Limits limits;
    private final Deque<HttpRequest> waiting = new ArrayDeque<>();
    private @Nullable Future<?> running;
    private @Nullable Future<?> idleLimit;
    private @Nullable Future<?> headerLimit;

    /** Null if the connection was refused. */
    private @Nullable ConnectionPlace place;

    /** The body of the last request, if it is forwarded to a model hub. */
    private @Nullable RequestBody body;

    private boolean noMoreRequests;
    private boolean saidGoodbye;

    /**
     * The connection limit and the timeouts of a port.
     *
     * @param connections open at one time; {@link ConnectionTable} decides which one a new connection replaces
     * @param idle longer than the idle timeouts of clients, so that they close first
     * @param linger how long a client has to close its side after our FIN
     * @param stall how long a client may read nothing before its response is aborted
     */
    record Limits(int connections, Duration idle, Duration linger, Duration stall) {
        static final Limits STANDARD =
                new Limits(1024, Duration.ofSeconds(90), Duration.ofSeconds(5), Duration.ofMinutes(5));

        /**
         * Timeout from a request's first byte to the end of its headers. For a client outside {@code [hub] networks},
         * it starts when the client connects.
         */
        private static final Duration HEADERS_MAX = Duration.ofSeconds(10);

        /** Each connection needs a socket and a file, so Pods get at most a quarter of the file descriptors. */
        private static final int DESCRIPTORS_PER_POD_CONNECTION = 8;

        Duration headers() {
            return idle.compareTo(HEADERS_MAX) < 0 ? idle : HEADERS_MAX;
        }

        Limits forPods(long descriptors) {
            int places = Math.clamp(descriptors / DESCRIPTORS_PER_POD_CONNECTION, 1, connections);
            return new Limits(places, idle, linger, stall);
        }
    }

    /** How a connection is closed when the server stops. */
    enum Stop {
        /** Finish the current response, then send FIN. */
        AFTER_ANSWER,
        /** FIN now. */
        NOW
    }

    ClientConnection(MirrorServer server, Limits limits) {
        this.server = server;
        this.limits = limits;
    }

    @Override
    public void channelActive(ChannelHandlerContext context) {
        place = server.admit(context.channel()).orElse(null);
        noMoreRequests |= server.isStopping();
        if (place == null) {
            noMoreRequests = true;
            close(context.channel());
        } else {
            becomeIdle(context);
        }
    }

    /** Returns the handler that sees the client's bytes before the decoder does. */
    ChannelHandler input() {
        return new ChannelInboundHandlerAdapter() {
            @Override
            public void channelRead(ChannelHandlerContext context, Object bytes) {
                if (accept(context, ((ByteBuf) bytes).readableBytes())) {
                    context.fireChannelRead(bytes);
                } else {
                    ReferenceCountUtil.release(bytes);
                }
            }
        };
    }

    private boolean accept(ChannelHandlerContext context, int bytes) {
        if (place == null) {
            return false;
        }
        if (!place.received(bytes)) {
            server.drop(context.channel(), place.address(), "no_memory");
            return false;
        }
        if (running == null && headerLimit == null) {
            headerLimit = goodbyeAfter(context, limits.headers());
        }
        return true;
    }

    @Override
    protected void channelRead0(ChannelHandlerContext context, HttpObject message) {
        if (body != null && message instanceof HttpContent content) {
            body.add(content);
        }
        if (!(message instanceof HttpRequest request) || noMoreRequests) {
            return; // other bodies are of no use here
        }
        // Whatever follows a body or a broken request cannot be trusted to be the next request.
        noMoreRequests = request.decoderResult().isFailure()
                || hasBody(request)
                || waiting.size() >= PIPELINED_MAX
                || place().isStranger();
        waiting.add(request);
        if (hasBody(request) && HubRequest.isOne(request)) {
            body = new RequestBody(context.channel(), limits.idle());
        }
        if (running == null) {
            answerNext(context);
        } else {
            context.channel().config().setAutoRead(false);
        }
    }

    private static boolean hasBody(HttpRequest request) {
        String length = request.headers().get(HttpHeaderNames.CONTENT_LENGTH, "0");
        return HttpUtil.isTransferEncodingChunked(request) || !length.equals("0");
    }

    private void answerNext(ChannelHandlerContext context) {
        HttpRequest request = waiting.poll();
        if (request == null) {
            becomeIdle(context);
            return;
        }
        stopIdling();
        Channel channel = context.channel();
        if (waiting.isEmpty()) {
            channel.config().setAutoRead(true); // so that a client that hangs up is noticed
        }
        boolean last = noMoreRequests && waiting.isEmpty();
        ClientShare share = place().begin(HubRequest.isOne(request));
        boolean keepAlive = !last && HttpUtil.isKeepAlive(request);
        Reply reply = new Reply(channel, request, keepAlive, limits.stall(), place().entry());
        InputStream content = last && body != null ? body : InputStream.nullInputStream();
        ClientRequest answering = server.answer(request, content, reply, channel.remoteAddress());
        running = server.run(share, () -> {
            try {
                answering.run();
            } finally {
                channel.eventLoop().execute(() -> answered(context, reply));
            }
        });
    }

    private void answered(ChannelHandlerContext context, Reply reply) {
        running = null;
        if (!context.channel().isActive()) {
            return;
        }
        if (reply.mayContinue() && !(noMoreRequests && waiting.isEmpty())) {
            answerNext(context);
        } else {
            sayGoodbye(context);
        }
    }

    private void becomeIdle(ChannelHandlerContext context) {
        if (noMoreRequests) {
            sayGoodbye(context);
            return;
        }
        context.channel().config().setAutoRead(true);
        stopIdling();
        place().idle();
        idleLimit = goodbyeAfter(context, place().isStranger() ? limits.headers() : limits.idle());
    }

    private ConnectionPlace place() {
        return Objects.requireNonNull(place, "a refused connection reads no requests");
    }

    private Future<?> goodbyeAfter(ChannelHandlerContext context, Duration timeout) {
        return context.executor().schedule(() -> sayGoodbye(context), timeout.toMillis(), TimeUnit.MILLISECONDS);
    }

    private void stopIdling() {
        if (idleLimit != null) {
            idleLimit.cancel(false);
            idleLimit = null;
        }
        if (headerLimit != null) {
            headerLimit.cancel(false);
            headerLimit = null;
        }
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
        if (event == Stop.AFTER_ANSWER) {
            noMoreRequests = true;
            waiting.clear();
            if (running == null) {
                sayGoodbye(context);
            }
        } else if (event == Stop.NOW) {
            breakOff();
            sayGoodbye(context);
        } else {
            context.fireUserEventTriggered(event);
        }
    }

    private void breakOff() {
        Future<?> answering = running;
        if (answering != null) {
            answering.cancel(true);
        }
    }

    private void sayGoodbye(ChannelHandlerContext context) {
        if (saidGoodbye) {
            return;
        }
        saidGoodbye = true;
        noMoreRequests = true;
        waiting.clear();
        stopIdling();
        if (place != null) {
            place.idle();
        }
        context.pipeline().addFirst(new Drain());
        DuplexChannel channel = (DuplexChannel) context.channel();
        channel.config().setAutoRead(true);
        channel.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(flushed -> {
            ChannelFuture ignored = channel.shutdownOutput();
        });
        // Cancelled when the client closes, so that closed connections do not pile up in the scheduler.
        Future<?> linger = context.executor()
                .schedule(() -> close(channel), limits.linger().toMillis(), TimeUnit.MILLISECONDS);
        channel.closeFuture().addListener(closed -> linger.cancel(false));
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        stopIdling();
        breakOff();
        if (place != null) {
            place.release();
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        log.debug("a connection ends: {}", cause.toString());
        breakOff();
        close(context.channel());
    }

    private static void close(Channel channel) {
        ChannelFuture ignored = channel.close();
    }

    /** Reads and drops what a client sends after our FIN. */
    private static final class Drain extends ChannelInboundHandlerAdapter {
        @Override
        public void channelRead(ChannelHandlerContext context, Object message) {
            ReferenceCountUtil.release(message);
        }
    }
}
