package ringpull.transport;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;

/** Provides the data that a transport serves: verified blobs, and ranges of downloads that this node vouches for. */
@FunctionalInterface
public interface ChunkSource {
    /** Opens a verified blob on this node. Returns empty if there is none. The caller must close the file. */
    Optional<BlobFile> open(Digest digest) throws IOException;

    /**
     * Opens the file from which a range is served. The blob may still be downloading, provided that the whole range is
     * present and this node vouches for it; otherwise the result is empty. With many readers the future may take a
     * while, and it may complete on any thread.
     *
     * @param reader the reader's address, used to share capacity fairly between readers
     * @return a future that fails with {@link Busy} if there are too many readers, or with another {@link IOException}
     *     if the file cannot be opened
     */
    default CompletableFuture<Optional<Serving>> serve(Digest digest, ByteRange range, SocketAddress reader) {
        try {
            return CompletableFuture.completedFuture(open(digest).map(file -> new Serving(file, () -> {})));
        } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /** Whether {@link #serve} needs no blocking disk I/O for this range, so that an event loop may call it. */
    default boolean isNonBlocking(Digest digest, ByteRange range) {
        return false;
    }

    /** Returns the key that identifies a reader. All connections from one IP address count as one reader. */
    static Object reader(SocketAddress remote) {
        return remote instanceof InetSocketAddress inet && inet.getAddress() != null ? inet.getAddress() : remote;
    }

    /**
     * @param file the open file, which the serving code must close
     * @param over must be called once, when the range has been sent or abandoned
     */
    record Serving(BlobFile file, Runnable over) {}

    /** The source is at capacity. The reader should try another holder, or retry shortly. */
    final class Busy extends IOException {
        public Busy(String message) {
            super(message);
        }
    }
}
