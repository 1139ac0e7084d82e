package ringpull.cluster.peer;

import com.google.protobuf.ByteString;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.SocketAddress;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.transport.ChunkSource;
import ringpull.v1.ChunkReply;
import ringpull.v1.ChunkRequest;
import ringpull.v1.ChunksGrpc;

/** Serves single chunks on the control port, to members whose copy may have been corrupted on another transport. */
public final class ChunkService extends ChunksGrpc.ChunksImplBase {
    private static final FoldedLog log = FoldedLog.of(ChunkService.class);

    /** Maximum number of concurrent chunk reads. */
    static final int READS_MAX = 4;

    /** A placeholder address, so that all requests to this service count as one reader. */
    private static final SocketAddress REREADERS = new SocketAddress() {
        private static final long serialVersionUID = 1;
    };

    private final ChunkSource source;
    private final Timeouts timeouts;
    private final Semaphore reads = new Semaphore(READS_MAX, true);

    /**
     * @param source provides complete blobs, and the ranges of downloads that this node vouches for
     */
    public ChunkService(ChunkSource source, Timeouts timeouts) {
        this.timeouts = timeouts;
        this.source = source;
    }

    @Override
    public void read(ChunkRequest request, StreamObserver<ChunkReply> responses) {
        boolean makesSense = request.getDigest().size() == Digest.SIZE_BYTES
                && request.getChunkBytes() == Chunk.SIZE_BYTES
                && request.getChunk() >= 0
                && request.getChunk() < Chunk.count(Chunk.BLOB_BYTES_MAX);
        if (!makesSense) {
            refuse(responses, Status.INVALID_ARGUMENT, "no such chunk");
            return;
        }
        if (!awaitTurn()) {
            refuse(responses, Status.RESOURCE_EXHAUSTED, "other chunks are being read");
            return;
        }
        try {
            Optional<byte[]> bytes = chunk(Digest.ofBytes(request.getDigest().toByteArray()), request.getChunk());
            if (bytes.isEmpty()) {
                refuse(responses, Status.NOT_FOUND, "that chunk is not here");
                return;
            }
            responses.onNext(ChunkReply.newBuilder()
                    .setBytes(ByteString.copyFrom(bytes.get()))
                    .build());
            responses.onCompleted();
        } catch (IOException e) {
            refuse(responses, Status.UNAVAILABLE, "that chunk cannot be read");
        } finally {
            reads.release();
        }
    }

    /** A bad path corrupts many chunks at once, and a caller that is refused stops reading from this node. */
    private boolean awaitTurn() {
        try {
            return reads.tryAcquire(timeouts.nanos(Wait.REREAD_TURN), TimeUnit.NANOSECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    private static void refuse(StreamObserver<?> responses, Status status, String why) {
        responses.onError(status.withDescription(why).asRuntimeException());
    }

    /** Reads a chunk. Returns empty if it is not on this node, or may not be served. */
    private Optional<byte[]> chunk(Digest digest, int chunk) throws IOException {
        Optional<BlobFile> whole = source.open(digest);
        if (whole.isPresent()) {
            try (BlobFile file = whole.get()) {
                return read(file, chunk);
            }
        }
        ByteRange first = new ByteRange((long) chunk * Chunk.SIZE_BYTES, 1);
        Optional<ChunkSource.Serving> serving = await(source.serve(digest, first, REREADERS));
        if (serving.isEmpty()) {
            return Optional.empty();
        }
        try (BlobFile file = serving.get().file()) {
            return read(file, chunk);
        } finally {
            serving.get().over().run();
        }
    }

    private Optional<ChunkSource.Serving> await(CompletableFuture<Optional<ChunkSource.Serving>> serving)
            throws IOException {
        try {
            return Tasks.within(timeouts.of(Wait.REREAD_TURN), serving, Tasks::asIOException)
                    .orElseThrow(() -> {
                        giveBack(serving);
                        return new ChunkSource.Busy("too many readers of blobs that this node is still downloading");
                    });
        } catch (InterruptedException e) {
            giveBack(serving);
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted while waiting for other readers");
        }
    }

    private static void giveBack(CompletableFuture<Optional<ChunkSource.Serving>> late) {
        var _ = late.thenAccept(found -> found.ifPresent(serving -> {
            serving.over().run();
            try {
                serving.file().close();
            } catch (IOException e) {
                log.warn("cannot close a file that was opened after its request ended: {}", e.toString());
            }
        }));
    }

    private static Optional<byte[]> read(BlobFile file, int chunk) throws IOException {
        return chunk < Chunk.count(file.sizeBytes())
                ? Optional.of(file.read(Chunk.range(chunk, file.sizeBytes())))
                : Optional.empty();
    }
}
