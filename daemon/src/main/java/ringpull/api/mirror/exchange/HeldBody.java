package ringpull.api.mirror.exchange;

import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Supplier;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Reason;
import ringpull.fetch.Delivery;

/**
 * Delays a body until a hold is over. The headers are sent at once, and then single bytes, so that containerd's timeouts for headers
 * and for progress do not expire. The hold ends early when only one byte of the first piece is left.
 */
final class HeldBody implements ResponseSink {
    private static final Duration BYTE_INTERVAL = Duration.ofSeconds(5);

    private final ResponseSink reply;
    private final Exchange.Hold hold;
    private final Supplier<Optional<Reason>> cuts;
    private boolean released;
    private Optional<Reason> cutFor = Optional.empty();

    HeldBody(ResponseSink reply, Exchange.Hold hold, Supplier<Optional<Reason>> cuts) {
        this.cuts = cuts;
        this.reply = reply;
        this.hold = hold;
    }

    @Override
    public void send(BlobFile file, ByteRange part) throws ClientGone, InterruptedException {
        long offset = part.offset();
        while (isHeld(part.end() - offset)) {
            reply.send(file, new ByteRange(offset++, 1));
            cutIfNeeded();
        }
        reply.send(file, new ByteRange(offset, part.end() - offset));
    }

    @Override
    public void send(ByteBuffer bytes) throws ClientGone, InterruptedException {
        while (isHeld(bytes.remaining())) {
            reply.send(ByteBuffer.wrap(new byte[] {bytes.get()}));
            cutIfNeeded();
        }
        reply.send(bytes);
    }

    /** Called after a byte, because containerd resumes only a few responses that had none. */
    private void cutIfNeeded() throws ClientGone {
        cutFor = cuts.get();
        if (cutFor.isPresent()) {
            throw new ClientGone("the response was cut", null);
        }
    }

    Optional<Reason> cutFor() {
        return cutFor;
    }

    private boolean isHeld(long leftBytes) throws InterruptedException {
        released = released || hold.await(BYTE_INTERVAL) || leftBytes <= 1;
        return !released;
    }

    @Override
    public boolean started() {
        return reply.started();
    }

    @Override
    public long sentBytes() {
        return reply.sentBytes();
    }

    @Override
    public void from(Delivery delivery) {
        reply.from(delivery);
    }

    @Override
    public void start(HttpResponseStatus code, HttpHeaders headers) throws ClientGone, InterruptedException {
        reply.start(code, headers);
    }
}
