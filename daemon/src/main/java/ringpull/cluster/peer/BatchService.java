package ringpull.cluster.peer;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import ringpull.cluster.ring.BatchReader;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.transport.ChunkSource;
import ringpull.v1.BatchReply;
import ringpull.v1.BatchRequest;
import ringpull.v1.BatchesGrpc;

/** Serves many small blobs in one response, on the control port. */
public final class BatchService extends BatchesGrpc.BatchesImplBase {
    /** Bounds the memory of responses that are being read or sent. */
    static final int RESPONSES_MAX = 16;

    private final ChunkSource source;
    private final RateLimiter upload;
    private final LongConsumer sent;
    private final Timeouts timeouts;
    private final Semaphore responses = new Semaphore(RESPONSES_MAX, true);

    /** @param sent receives the bytes of each response */
    public BatchService(ChunkSource source, RateLimiter upload, LongConsumer sent, Timeouts timeouts) {
        this.source = source;
        this.upload = upload;
        this.sent = sent;
        this.timeouts = timeouts;
    }

    @Override
    public void read(BatchRequest request, StreamObserver<BatchReply> observer) {
        if (request.getDigestsCount() > BatchReader.BLOBS_MAX
                || request.getDigestsList().stream().anyMatch(digest -> digest.size() != Digest.SIZE_BYTES)) {
            observer.onError(Status.INVALID_ARGUMENT
                    .withDescription("too many digests, or an invalid one")
                    .asRuntimeException());
            return;
        }
        // Only the data port shares a limited rate fairly between readers.
        if (upload.isLimited() || !awaitTurn()) {
            observer.onError(Status.RESOURCE_EXHAUSTED
                    .withDescription("use the data port")
                    .asRuntimeException());
            return;
        }
        var call = (ServerCallStreamObserver<BatchReply>) observer;
        call.setOnCloseHandler(responses::release);
        call.setOnCancelHandler(responses::release);
        BatchReply.Builder reply = BatchReply.newBuilder();
        int totalBytes = 0;
        for (ByteString digest : request.getDigestsList()) {
            ByteString blob = content(Digest.ofBytes(digest.toByteArray()), BatchReader.BYTES_MAX - totalBytes);
            totalBytes += blob.size();
            reply.addBlobs(blob);
        }
        sent.accept(totalBytes);
        call.onNext(reply.build());
        call.onCompleted();
    }

    private boolean awaitTurn() {
        try {
            return responses.tryAcquire(timeouts.nanos(Wait.BATCH) / 2, TimeUnit.NANOSECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    private ByteString content(Digest digest, int bytesMax) {
        try (BlobFile file = source.open(digest).orElse(null)) {
            return file == null || file.sizeBytes() > bytesMax
                    ? ByteString.EMPTY
                    : UnsafeByteOperations.unsafeWrap(file.read());
        } catch (IOException e) {
            return ByteString.EMPTY; // the reader then tries the data port, which logs the error
        }
    }
}
