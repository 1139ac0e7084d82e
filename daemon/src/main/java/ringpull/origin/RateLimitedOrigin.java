package ringpull.origin;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.limits.RateLimiter;

/** An origin whose streams share one bandwidth limit. */
public class RateLimitedOrigin implements Origin {
    private final Origin origin;
    private final RateLimiter pace;

    public RateLimitedOrigin(Origin origin, RateLimiter pace) {
        this.origin = origin;
        this.pace = pace;
    }

    @Override
    public boolean serves(String registry) {
        return origin.serves(registry);
    }

    @Override
    public TagAnswer resolve(Repository repository, String tag) throws OriginException, InterruptedException {
        return origin.resolve(repository, tag);
    }

    @Override
    public OriginStream open(Repository repository, ContentKind kind, Digest digest, long offsetBytes)
            throws OriginException, InterruptedException {
        return new Paced(origin.open(repository, kind, digest, offsetBytes));
    }

    @Override
    public OriginStream openRun(Repository repository, Digest digest, ByteRange run)
            throws OriginException, InterruptedException {
        return new Paced(origin.openRun(repository, digest, run));
    }

    @Override
    public void probe(Repository repository, ContentKind kind, Digest digest)
            throws OriginException, InterruptedException {
        origin.probe(repository, kind, digest);
    }

    @Override
    public void expect(Digest digest, long sizeBytes) {
        origin.expect(digest, sizeBytes);
    }

    @Override
    public boolean doubt(Repository repository, Digest digest) {
        return origin.doubt(repository, digest);
    }

    @Override
    public void close() {
        origin.close();
    }

    private final class Paced extends ForwardingStream {
        private final OriginStream stream;

        Paced(OriginStream stream) {
            super(stream);
            this.stream = stream;
        }

        @Override
        public boolean goOn() {
            return stream.goOn();
        }

        /** Limiting reads limits the sender, which can be ahead only by the kernel's socket buffer. */
        @Override
        public int read(ByteBuffer into) throws IOException {
            int limit = into.limit();
            into.limit(into.position() + pace.piece(into.remaining()));
            try {
                int length = stream.read(into);
                pace.take(Math.max(0, length), () -> {});
                return length;
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new InterruptedIOException("interrupted while waiting for the origin bandwidth limit");
            } finally {
                into.limit(limit);
            }
        }

        @Override
        public void close() {
            stream.close();
        }
    }
}
