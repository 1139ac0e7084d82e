package ringpull.transport.tcp;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.codec.http.DefaultFullHttpRequest;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.util.concurrent.Promise;
import java.io.IOException;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import ringpull.transport.session.Session;

/**
 * Sends the first request on a connection to a plain-text data port. The handler sends the session id, receives the
 * holder's nonce, and removes itself from the pipeline. Runs on the connection's event loop.
 */
final class Greeting extends SimpleChannelInboundHandler<HttpObject> {
    private final String host;
    private final Session session;
    private final long waitNanos;
    private final Promise<Optional<RequestMac>> ended;
    private @Nullable RequestMac mac;

    /**
     * @param ended completed with the MAC generator for later requests, or empty if the holder rejects the session
     */
    Greeting(String host, Session session, long waitNanos, Promise<Optional<RequestMac>> ended) {
        this.host = host;
        this.session = session;
        this.waitNanos = waitNanos;
        this.ended = ended;
    }

    Promise<Optional<RequestMac>> ended() {
        return ended;
    }

    @Override
    public void channelActive(ChannelHandlerContext context) {
        HttpRequest hello = new DefaultFullHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.GET, DataProtocol.HELLO);
        hello.headers().set(HttpHeaderNames.HOST, host).set(DataProtocol.SESSION, session.id());
        var _ = context.writeAndFlush(hello);
        var _ = context.executor()
                .schedule(() -> fail(context, "did not answer the greeting in time"), waitNanos, TimeUnit.NANOSECONDS);
    }

    @Override
    protected void channelRead0(ChannelHandlerContext context, HttpObject message) {
        if (message.decoderResult().isFailure()) {
            fail(context, "answered a greeting with something that is not HTTP/1.1 within the limits");
            return;
        }
        if (message instanceof HttpResponse head) {
            if (head.status().equals(HttpResponseStatus.UNAUTHORIZED)) {
                ended.trySuccess(Optional.empty());
                return;
            }
            Optional<byte[]> nonce = DataProtocol.parseNonce(head.headers().get(DataProtocol.NONCE, ""));
            if (head.status().equals(HttpResponseStatus.OK)
                    && nonce.isPresent()
                    && HttpUtil.getContentLength(head, -1L) == 0) {
                mac = new RequestMac(session.secret(), nonce.get());
            } else {
                fail(context, "answered a greeting with " + head.status().code());
                return;
            }
        }
        RequestMac agreed = mac;
        if (message instanceof LastHttpContent && agreed != null) {
            context.pipeline().remove(this);
            ended.trySuccess(Optional.of(agreed));
        }
    }

    /** Fails the greeting and closes the connection, unless the greeting has already ended. */
    private void fail(ChannelHandlerContext context, String why) {
        if (ended.tryFailure(new IOException(why))) {
            var _ = context.close();
        }
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        fail(context, "it closed the connection");
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        fail(context, String.valueOf(cause.getMessage()));
    }
}
