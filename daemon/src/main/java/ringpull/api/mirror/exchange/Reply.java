package ringpull.api.mirror.exchange;

import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelException;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelOutboundInvoker;
import io.netty.channel.ChannelProgressiveFuture;
import io.netty.channel.ChannelProgressiveFutureListener;
import io.netty.channel.ChannelProgressivePromise;
import io.netty.channel.DefaultFileRegion;
import io.netty.channel.socket.DuplexChannel;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.DefaultHttpResponse;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.limits.ConnectionTable;
import ringpull.fetch.Delivery;

/**
 * The response to one request, written by that request's virtual thread. Each call returns when the kernel has accepted
 * its bytes, so a slow client holds a file, but no buffers.
 */
public final class Reply implements ResponseSink {
    /** Netty copies each write into direct memory, which stays in use until the client has read it. */
    static final int WRITE_BYTES_MAX = 64 << 10;

    private final Channel channel;
    private final @Nullable SocketAddress client;
    private final HttpVersion version;
    private boolean keepAlive;
    private final Duration stallTimeout;
    private final ConnectionTable.Entry slot;
    private volatile long downloadStallNanos;
    private int status;
    private long sentBytes;
    private boolean finished;
    private @Nullable Delivery delivery;
    private @Nullable String headerDigest;
    private @Nullable SlowHeaders slowHeaders;

    /** @param stallTimeout how long a client may read nothing before its response is aborted */
    public Reply(
            Channel channel,
            HttpRequest request,
            boolean keepAlive,
            Duration stallTimeout,
            ConnectionTable.Entry slot) {
        this.slot = slot;
        this.channel = channel;
        this.client = channel.remoteAddress();
        this.version = request.protocolVersion();
        this.keepAlive = keepAlive;
        this.stallTimeout = stallTimeout;
    }

    /** The status that was sent; 0 if none was sent yet. */
    public int status() {
        return status;
    }

    @Override
    public boolean started() {
        return status != 0;
    }

    @Override
    public long sentBytes() {
        return sentBytes;
    }

    /** The client's IP address. */
    public String client() {
        return client instanceof InetSocketAddress address
                ? address.getAddress().getHostAddress()
                : "";
    }

    /** The port on which the request has arrived. */
    public int port() {
        return channel.localAddress() instanceof InetSocketAddress address ? address.getPort() : 0;
    }

    public boolean isClientOnLoopback() {
        return client instanceof InetSocketAddress address
                && address.getAddress().isLoopbackAddress();
    }

    /** The digest in the response headers; null if they have none. */
    @Nullable
    String headerDigest() {
        return headerDigest;
    }

    @Override
    public void from(Delivery source) {
        delivery = source;
    }

    /** Where the last bytes came from; null if the response is not a blob. */
    @Nullable
    Delivery delivery() {
        return delivery;
    }

    /** Records for how long the download that this response waits for has received nothing. */
    public void downloadStalled(long nanos) {
        downloadStallNanos = nanos;
    }

    /** How long the response has waited in vain for its download, or for its client to read. May be called on any thread. */
    public long stallNanos() {
        return Math.max(downloadStallNanos, slot.unreadNanos());
    }

    /** Makes this the last response of its connection. Call it before the headers are sent. */
    public void closeAfterwards() {
        keepAlive = false;
    }

    /** Whether the response is complete, and another request may follow on its connection. */
    public boolean mayContinue() {
        return finished && keepAlive;
    }

    /** Sends headers; the body, or {@link #finish}, follows. */
    @Override
    public void start(HttpResponseStatus code, HttpHeaders headers) throws ClientGone, InterruptedException {
        status = code.code();
        headerDigest = headers.get("Docker-Content-Digest");
        HttpUtil.setKeepAlive(headers, version, keepAlive);
        write(new DefaultHttpResponse(HttpVersion.HTTP_1_1, code, headers));
    }

    /**
     * Sends a little more of the headers, to restart the client's timeout. {@link #start} completes them. Until {@link #started} is
     * true, the response may still be another one.
     */
    public void sendHeadersSlowly(HttpResponseStatus code, HttpHeaders headers)
            throws ClientGone, InterruptedException {
        SlowHeaders slow = slowHeaders;
        if (slow == null) {
            slow = new SlowHeaders(channel);
            slowHeaders = slow;
        }
        HttpUtil.setKeepAlive(headers, version, keepAlive);
        write(slow.socket(), slow.next(code, headers));
        status = slow.hasStatus() ? code.code() : 0;
    }

    /** Like {@link #sendHeadersSlowly}, for a response that is not known yet. Sends nothing once the status would be next. */
    public void sendStatusSlowly() throws ClientGone, InterruptedException {
        if (slowHeaders == null || !slowHeaders.isStatusNext()) {
            sendHeadersSlowly(HttpResponseStatus.OK, new DefaultHttpHeaders());
        }
    }

    @Override
    public void send(BlobFile file, ByteRange part) throws ClientGone, InterruptedException {
        write(new FilePart(file, part));
        sentBytes += part.length();
    }

    @Override
    public void send(ByteBuffer bytes) throws ClientGone, InterruptedException {
        sentBytes += bytes.remaining(); // also if the write fails, because the client may have a part of it
        writeInSlices(bytes);
    }

    /** Keeps the kernel from buffering megabytes of copied bytes for a client that does not read. */
    void limitSendBuffer() throws ClientGone {
        try {
            channel.config().setOption(ChannelOption.SO_SNDBUF, WRITE_BYTES_MAX);
        } catch (ChannelException e) {
            throw new ClientGone("disconnected", e);
        }
    }

    /** A header, followed by a part of a file. */
    public record Frame(ByteBuffer header, ByteRange part) {}

    /** Sends frames with one wait for the event loop. Writes end in order, so all have ended when the last one has. */
    public void send(BlobFile file, List<Frame> frames) throws ClientGone, InterruptedException {
        List<Object> messages = new ArrayList<>();
        for (Frame frame : frames) {
            messages.add(Unpooled.wrappedBuffer(frame.header()));
            messages.add(new FilePart(file, frame.part()));
        }
        Object last = messages.removeLast();
        for (Object message : messages) {
            var _ = channel.write(message, channel.voidPromise());
        }
        write(last);
        sentBytes += frames.stream().mapToLong(frame -> frame.part().length()).sum();
    }

    private void writeInSlices(ByteBuffer bytes) throws ClientGone, InterruptedException {
        while (bytes.hasRemaining()) {
            int length = bytes.isDirect() ? bytes.remaining() : Math.min(bytes.remaining(), WRITE_BYTES_MAX);
            write(Unpooled.wrappedBuffer(bytes.slice(bytes.position(), length)));
            bytes.position(bytes.position() + length);
        }
    }

    /** Ends the response. */
    public void finish() throws ClientGone, InterruptedException {
        write(LastHttpContent.EMPTY_LAST_CONTENT);
        finished = true;
    }

    /** Sends a whole response from memory. Its type is JSON, unless the headers set another. */
    public void sendWhole(HttpResponseStatus code, HttpHeaders headers, byte[] body, boolean head)
            throws ClientGone, InterruptedException {
        status = code.code();
        if (!headers.contains(HttpHeaderNames.CONTENT_TYPE)) {
            headers.set(HttpHeaderNames.CONTENT_TYPE, "application/json");
        }
        headers.set(HttpHeaderNames.CONTENT_LENGTH, body.length);
        if (!head && body.length > WRITE_BYTES_MAX) {
            start(code, headers);
            writeInSlices(ByteBuffer.wrap(body));
            finish();
            return;
        }
        HttpUtil.setKeepAlive(headers, version, keepAlive);
        DefaultFullHttpResponse response = new DefaultFullHttpResponse(
                HttpVersion.HTTP_1_1, code, Unpooled.wrappedBuffer(head ? new byte[0] : body));
        response.headers().set(headers);
        write(response);
        finished = true;
    }

    private void write(Object message) throws ClientGone, InterruptedException {
        write(channel, message);
    }

    /**
     * Waits for a write as long as it makes progress. The write has always ended when this method exits, because closing a
     * file during a sendfile could send another file's bytes.
     */
    private void write(ChannelOutboundInvoker to, Object message) throws ClientGone, InterruptedException {
        Progress progress = new Progress();
        ChannelProgressivePromise write = channel.newProgressivePromise().addListener(progress);
        slot.enter(ConnectionTable.State.SENDING);
        var _ = to.writeAndFlush(message, write);
        try {
            long moved = 0;
            while (!write.await(stallTimeout.toMillis())) {
                long now = progress.movedBytes;
                if (now == moved) {
                    endOutput(write);
                    throw new ClientGone("read nothing for " + stallTimeout.toMillis() + " ms", null);
                }
                moved = now;
            }
            slot.enter(ConnectionTable.State.WORKING);
        } catch (InterruptedException e) {
            endOutput(write);
            if (!write.isSuccess()) {
                throw e;
            }
            // Often the client disconnected because it had received all it needed. Restore the interrupt, so that any
            // further write is aborted.
            Thread.currentThread().interrupt();
        }
        @Nullable Throwable failure = write.cause();
        if (failure != null) {
            throw new ClientGone(failure.toString(), failure);
        }
    }

    private final class Progress implements ChannelProgressiveFutureListener {
        private volatile long movedBytes;

        @Override
        public void operationProgressed(ChannelProgressiveFuture write, long bytes, long total) {
            if (bytes > movedBytes) {
                movedBytes = bytes;
                slot.enter(ConnectionTable.State.SENDING);
            }
        }

        @Override
        public void operationComplete(ChannelProgressiveFuture write) {
            // The writing thread waits for the promise itself.
        }
    }

    /** Sends FIN at once, which fails the pending write. */
    private void endOutput(ChannelFuture write) {
        ((DuplexChannel) channel).shutdownOutput().awaitUninterruptibly();
        write.awaitUninterruptibly();
    }

    /**
     * A file region that is sent from the page cache without a copy. Unlike its superclass it leaves the file open, because
     * other parts of the response need it.
     */
    private static final class FilePart extends DefaultFileRegion {
        FilePart(BlobFile file, ByteRange part) {
            super(file.channel(), part.offset(), part.length());
        }

        @Override
        protected void deallocate() {
            // The caller closes the file after its last part is sent.
        }
    }
}
