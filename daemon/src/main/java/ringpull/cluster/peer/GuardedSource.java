package ringpull.cluster.peer;

import java.io.IOException;
import java.net.SocketAddress;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.transport.ChunkSource;

/**
 * Hides withdrawn blobs from other members, over any transport. The holder must decide, because only it knows a blob's sources.
 * The ports open before the rule is known, so the first reads wait for it. Thread-safe.
 */
public final class GuardedSource implements ChunkSource {

    private final ChunkSource source;
    private final Timeouts timeouts;
    private final CompletableFuture<Predicate<Digest>> rule = new CompletableFuture<>();

    public GuardedSource(ChunkSource source, Timeouts timeouts) {
        this.timeouts = timeouts;
        this.source = source;
    }

    /** Sets the rule, once. It must not block. */
    public void withhold(Predicate<Digest> isWithheld) {
        rule.complete(isWithheld);
    }

    private boolean isWithheld(Digest digest) {
        return rule.copy()
                .completeOnTimeout(_ -> true, timeouts.nanos(Wait.HOLDER_STARTUP), TimeUnit.NANOSECONDS)
                .join()
                .test(digest);
    }

    @Override
    public Optional<BlobFile> open(Digest digest) throws IOException {
        return isWithheld(digest) ? Optional.empty() : source.open(digest);
    }

    @Override
    public CompletableFuture<Optional<Serving>> serve(Digest digest, ByteRange range, SocketAddress reader) {
        return isWithheld(digest)
                ? CompletableFuture.completedFuture(Optional.empty())
                : source.serve(digest, range, reader);
    }

    @Override
    public boolean isNonBlocking(Digest digest, ByteRange range) {
        return rule.isDone() && source.isNonBlocking(digest, range);
    }
}
