package ringpull.fetch;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Optional;
import ringpull.cluster.home.HomeAnswers.Piece;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;

/** A base for a test's {@link Blobs}. It has no store, ring or origin, and so declines everything except {@link #deliver}. */
public abstract class PlainBlobs implements Blobs {
    public static Blobs of(BlobSupplier supplier) {
        return new PlainBlobs() {
            @Override
            public Delivery deliver(BlobRequest request) throws InterruptedException {
                return supplier.deliver(request);
            }
        };
    }

    @Override
    public void startEarly(BlobRequest request) {}

    @Override
    public Delivery peek(BlobRequest request) throws InterruptedException {
        return deliver(request);
    }

    @Override
    public Map<Digest, String> downloadBatch(Map<BlobRequest, Long> sizes) {
        return Map.of();
    }

    @Override
    public Optional<ByteBuffer> originPiece(BlobRequest request, long sizeBytes, long offset)
            throws IOException, InterruptedException {
        return Optional.empty();
    }

    @Override
    public Optional<Piece> piece(Digest digest, Source source, ByteRange piece) {
        return Optional.empty();
    }

    @Override
    public void stream(BlobRequest request, long sizeBytes, Sink sink) throws IOException {
        throw new IOException("not enough space in the store for " + request.digest());
    }

    @Override
    public boolean streamVerified(BlobRequest request, long sizeBytes, ByteRange bytes, Sink sink) {
        return false;
    }

    @Override
    public boolean relay(BlobRequest request, long sizeBytes, ByteRange bytes, boolean fits, Sink sink) {
        return false;
    }

    @Override
    public boolean isHeld(Digest digest) {
        return false;
    }

    @Override
    public boolean isStored(Digest digest) {
        return false;
    }

    @Override
    public void wrongBytesLeft(Digest digest, String why) {}
}
