package ringpull.origin;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.limits.RateLimiter;

/** An origin whose streams share one bandwidth limit. */
public class RateLimitedOrigin extends ForwardingOrigin {
    private final RateLimiter limiter;

    public RateLimitedOrigin(Origin origin, RateLimiter limiter) {
        super(origin);
        this.limiter = limiter;
    }

    @Override
    public OriginStream open(Source source, ContentKind kind, Digest digest, long offsetBytes)
            throws OriginException, InterruptedException {
        return new LimitedStream(origin.open(source, kind, digest, offsetBytes));
    }

    @Override
    public OriginStream openRun(Source source, Digest digest, ByteRange run)
            throws OriginException, InterruptedException {
        return new LimitedStream(origin.openRun(source, digest, run));
    }

    private final class LimitedStream extends ForwardingStream {

        LimitedStream(OriginStream stream) {
            super(stream);
        }

        @Override
        public boolean goOn() {
            return stream.goOn();
        }

        /** Limiting reads limits the sender, which can be ahead only by the kernel's socket buffer. */
        @Override
        public int read(ByteBuffer into) throws IOException {
            int limit = into.limit();
            into.limit(into.position() + limiter.piece(into.remaining()));
            try {
                int length = stream.read(into);
                limiter.take(Math.max(0, length), () -> {});
                return length;
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new InterruptedIOException("interrupted while waiting for the origin bandwidth limit");
            } finally {
                into.limit(limit);
            }
        }
    }
}
