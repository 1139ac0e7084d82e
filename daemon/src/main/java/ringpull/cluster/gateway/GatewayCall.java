package ringpull.cluster.gateway;

import com.google.protobuf.ByteString;
import io.grpc.stub.ServerCallStreamObserver;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.Retry;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.PublicContent;
import ringpull.origin.StreamCopy;
import ringpull.v1.GatewayReply;
import ringpull.v1.GatewayRequest;

/** Runs one member's request at the origin, and sends the response no faster than that member reads it. */
final class GatewayCall {
    private static final int CONTENT_BYTES = 256 << 10;

    private final ServerCallStreamObserver<GatewayReply> responses;
    private final Timeouts timeouts;
    private final RateLimiter upload;
    private final LongConsumer sentBytes;
    private final Semaphore ready = new Semaphore(0);

    /** Must be created before the gRPC handler returns. */
    GatewayCall(
            ServerCallStreamObserver<GatewayReply> responses,
            RateLimiter upload,
            LongConsumer sentBytes,
            Timeouts timeouts) {
        this.timeouts = timeouts;
        this.responses = responses;
        this.upload = upload;
        this.sentBytes = sentBytes;
        responses.setOnReadyHandler(ready::release);
    }

    private <T> T lookUp(GatewayRequest request, Retry.Call<T, OriginException> call)
            throws OriginException, InterruptedException {
        return request.hasLookup()
                ? GatewayCodec.decode(request.getLookup(), timeouts.clock()).call(call)
                : call.run();
    }

    /** @throws IllegalArgumentException if the request is invalid */
    void run(GatewayPolicy policy, ImageName name, GatewayRequest request)
            throws OriginException, IOException, InterruptedException {
        if (request.getOperation() == GatewayRequest.Operation.FIND_PUBLIC) {
            Digest found = lookUp(
                    request,
                    () -> policy.publicContent().findPublic(PublicContent.Subject.of(name, request.getManifest())));
            send(GatewayReply.Head.newBuilder().setDigest(ByteString.copyFrom(found.bytes())));
            return;
        }
        Source source = name.source();
        Origin origin = policy.origin(source);
        if (request.getOperation() == GatewayRequest.Operation.RESOLVE) {
            Origin.TagAnswer tag = lookUp(request, () -> origin.resolve(source, name.reference()));
            send(GatewayReply.Head.newBuilder()
                    .setDigest(ByteString.copyFrom(tag.digest().bytes()))
                    .setMediaType(tag.mediaType())
                    .setSizeBytes(tag.sizeBytes()));
            return;
        }
        Digest digest = Digest.parse(name.reference());
        ContentKind kind = request.getManifest() ? ContentKind.MANIFEST : ContentKind.BLOB;
        long offset = size(request.getOffset(), 0);
        if (size(request.getExpectedBytes(), 0) > 0 && source instanceof Repository) {
            origin.expect(digest, request.getExpectedBytes());
        }
        switch (request.getOperation()) {
            case OPEN -> send(origin.open(source, kind, digest, offset), offset, false);
            case OPEN_RUN ->
                send(
                        origin.openRun(source, digest, new ByteRange(offset, size(request.getLength(), 1))),
                        offset,
                        offset == 0);
            case PROBE -> {
                origin.probe(source, kind, digest);
                send(GatewayReply.Head.newBuilder());
            }
            case DOUBT -> send(GatewayReply.Head.newBuilder().setGoesOn(origin.markSuspect(source, digest)));
            default -> throw new IllegalArgumentException("this release does not support that request");
        }
    }

    private static long size(long bytes, long least) {
        if (bytes < least || bytes > Chunk.BLOB_BYTES_MAX) {
            throw new IllegalArgumentException("an offset or a size is out of range");
        }
        return bytes;
    }

    private void send(GatewayReply.Head.Builder head) {
        responses.onNext(GatewayReply.newBuilder().setHead(head).build());
    }

    /** @param mayGoOn whether to send all of a blob that the origin sends anyway. The member hangs up if it needs less */
    private void send(OriginStream stream, long offset, boolean mayGoOn) throws IOException, InterruptedException {
        try (stream) {
            send(GatewayReply.Head.newBuilder()
                    .setGoesOn(mayGoOn && stream.goOn())
                    .setSizeBytes(stream.sizeBytes())
                    .setMediaType(stream.mediaType())
                    .setAuthentic(stream.authentic())
                    .setEndpoint(stream.endpoint()));
            StreamCopy.run(stream, offset, upload.piece(CONTENT_BYTES), new Content());
        }
    }

    private final class Content implements StreamCopy.Sink {
        @Override
        public void write(long offset, ByteBuffer bytes) throws IOException, InterruptedException {
            int length = bytes.remaining();
            upload.take(length, () -> {});
            while (!responses.isReady()) {
                if (!ready.tryAcquire(timeouts.nanos(Wait.GATEWAY_READER_STALL), TimeUnit.NANOSECONDS)) {
                    throw new IOException("the member has stopped reading");
                }
            }
            sentBytes.accept(length);
            responses.onNext(GatewayReply.newBuilder()
                    .setContent(ByteString.copyFrom(bytes))
                    .build());
        }

        @Override
        public void broke(long offset, IOException failure) throws IOException {
            throw failure; // the member resumes with another call
        }
    }
}
