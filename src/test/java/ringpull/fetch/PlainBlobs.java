package ringpull.fetch;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Map;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.fetch.range.CachedPart;

/** A base for a test's {@link Blobs}. It has no store, ring or origin, and so declines everything except {@link #deliver}. */
public abstract class PlainBlobs implements Blobs {
    /** Returns the bytes of a {@link Delivery.Part} of a blob of this size, and closes it. */
    public static byte[] part(Delivery delivery, long sizeBytes) {
        assertThat(delivery).isInstanceOf(Delivery.Part.class);
        try (CachedPart part = ((Delivery.Part) delivery).part()) {
            assertThat(part.sizeBytes()).isEqualTo(sizeBytes);
            ByteBuffer all = ByteBuffer.allocate(
                    part.bytes().stream().mapToInt(ByteBuffer::remaining).sum());
            part.bytes().forEach(all::put);
            return all.array();
        }
    }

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
    public boolean read(BlobRequest request, long sizeBytes, ByteRange bytes, Need need, Sink sink)
            throws IOException, InterruptedException {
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
