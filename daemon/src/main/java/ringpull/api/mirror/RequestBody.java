package ringpull.api.mirror;

import io.netty.buffer.ByteBufUtil;
import io.netty.channel.Channel;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.LastHttpContent;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.TimeUnit;

/**
 * The body of a request while it arrives. The event loop adds to it, and the request's thread reads it. A client that is faster
 * than its reader has to wait.
 */
final class RequestBody extends InputStream {
    private static final int WAITING_BYTES_MAX = 64 << 10;

    private final Channel channel;
    private final Duration silenceMax;
    private final Deque<ByteBuffer> pieces = new ArrayDeque<>();
    private int waitingBytes;
    private boolean whole;
    private boolean broken;

    RequestBody(Channel channel, Duration silenceMax) {
        this.channel = channel;
        this.silenceMax = silenceMax;
    }

    /** The caller keeps the content. */
    synchronized void add(HttpContent content) {
        if (whole || broken) {
            return;
        }
        broken = content.decoderResult().isFailure();
        whole = content instanceof LastHttpContent;
        if (content.content().isReadable()) {
            pieces.add(ByteBuffer.wrap(ByteBufUtil.getBytes(content.content())));
            waitingBytes += content.content().readableBytes();
        }
        if (waitingBytes > WAITING_BYTES_MAX) {
            channel.config().setAutoRead(false);
        }
        notifyAll();
    }

    @Override
    public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public synchronized int read(byte[] bytes, int offset, int wanted) throws IOException {
        await();
        ByteBuffer piece = pieces.peek();
        if (piece == null) {
            return -1;
        }
        int length = Math.min(wanted, piece.remaining());
        piece.get(bytes, offset, length);
        waitingBytes -= length;
        if (!piece.hasRemaining()) {
            pieces.remove();
        }
        if (pieces.isEmpty()) {
            channel.config().setAutoRead(true);
        }
        return length;
    }

    private void await() throws IOException {
        long dueNanos = System.nanoTime() + silenceMax.toNanos();
        while (pieces.isEmpty() && !whole && !broken) {
            long leftNanos = dueNanos - System.nanoTime();
            if (leftNanos <= 0) {
                throw new ClientGone("sent nothing of its request for " + silenceMax.toSeconds() + " s", null);
            }
            try {
                TimeUnit.NANOSECONDS.timedWait(this, leftNanos);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new ClientGone("disconnected while sending its request", e);
            }
        }
        if (broken) {
            throw new ClientGone("sent a body that is not valid HTTP", null);
        }
    }
}
