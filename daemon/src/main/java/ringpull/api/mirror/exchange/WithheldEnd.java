package ringpull.api.mirror.exchange;

import java.nio.ByteBuffer;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Verification;

/**
 * Sends a whole file to a loader, except for the latest bytes. These keep the loader from timing out, one at a time, while no others
 * follow. The end of the file is sent only if this response itself has the right digest, whichever downloads it has read from.
 */
final class WithheldEnd implements AutoCloseable {
    /** Lasts for hours. */
    private static final int WITHHELD_BYTES = 4 << 10;

    private final Reply reply;
    private final Verification hash = Verification.unnamed();
    private final KeepAliveThread keepAlive = new KeepAliveThread();
    private final ByteBuffer withheld = ByteBuffer.allocate(WITHHELD_BYTES).flip();
    private @Nullable Digest digest;

    WithheldEnd(Reply reply, Duration interval) {
        this.reply = reply;
        keepAlive.start(System.nanoTime(), interval, this::sendOne);
    }

    /** Takes and consumes the next bytes. */
    synchronized void send(ByteBuffer bytes) throws ClientGone, InterruptedException {
        hash.update(bytes.duplicate());
        int excess = Math.max(0, withheld.remaining() + bytes.remaining() - WITHHELD_BYTES);
        int older = Math.min(excess, withheld.remaining());
        send(withheld, older);
        send(bytes, excess - older);
        withheld.compact().put(bytes).flip();
    }

    private void send(ByteBuffer from, int length) throws ClientGone, InterruptedException {
        reply.send(from.slice(from.position(), length));
        from.position(from.position() + length);
    }

    private synchronized void sendOne() throws ClientGone, InterruptedException {
        if (withheld.remaining() > 1) {
            send(withheld, 1);
        }
    }

    /** The hash of all bytes so far. No others may follow. */
    Digest digest() {
        if (digest == null) {
            digest = hash.name().digest();
        }
        return digest;
    }

    /** Sends the end and returns true, if the bytes have this digest. */
    boolean finish(Digest expected) throws ClientGone, InterruptedException {
        keepAlive.finish();
        if (!digest().equals(expected)) {
            return false;
        }
        reply.send(withheld);
        return true;
    }

    @Override
    public void close() {
        keepAlive.close();
    }
}
