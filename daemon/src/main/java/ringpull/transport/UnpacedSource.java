package ringpull.transport;

import java.io.IOException;
import java.net.SocketAddress;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.limits.RateLimiter;

/**
 * The source for transports in which the reader's adapter or kernel sets the pace: RDMA and NVMe-oF. It serves nothing while
 * uploads are limited, so readers use the data port, which shares the limit between them in small pieces.
 */
public record UnpacedSource(ChunkSource source, RateLimiter upload) implements ChunkSource {
    @Override
    public Optional<BlobFile> open(Digest digest) throws IOException {
        return upload.isLimited() ? Optional.empty() : source.open(digest);
    }

    /** Fails while limited, because an empty result or {@link Busy} would keep the reader from trying TCP. */
    @Override
    public CompletableFuture<Optional<Serving>> serve(Digest digest, ByteRange range, SocketAddress reader) {
        return upload.isLimited()
                ? CompletableFuture.failedFuture(new IOException("[limits] upload allows only TCP"))
                : source.serve(digest, range, reader);
    }
}
