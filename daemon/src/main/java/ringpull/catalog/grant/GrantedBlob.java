package ringpull.catalog.grant;

import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.PrivateSource;
import ringpull.core.layer.Sink;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Blobs;
import ringpull.fetch.Delivery;
import ringpull.fetch.FetchFailed;
import ringpull.fetch.range.BlobPart;

/**
 * The one private blob that a client was granted. It translates the client's requests to the blob's internal name. Until it is
 * closed, the blob may be downloaded with the client's credentials.
 */
public final class GrantedBlob implements Blobs, AutoCloseable {
    private final Grant grant;
    private final Digest name;
    private final Blobs blobs;
    private final PrivateSource source;

    GrantedBlob(Grant grant, Digest name, Blobs blobs) {
        this.grant = grant;
        this.name = name;
        this.blobs = blobs;
        this.source = new PrivateSource(grant);
    }

    /** A manifest is requested as a blob, too: its home has no credentials to download it for others. */
    private BlobRequest internal() {
        return new BlobRequest(name, ContentKind.BLOB, Optional.of(source));
    }

    /** The grant has the size, so a suffix range needs no request to find it. */
    private BlobRequest internal(BlobRequest request) {
        return request.part()
                .map(part -> part.in(grant.sizeBytes()))
                .filter(range -> range.length() > 0)
                .map(range -> internal().only(new BlobPart.Bytes(range.offset(), range.end() - 1)))
                .orElseGet(this::internal);
    }

    @Override
    public Delivery deliver(BlobRequest request) throws InterruptedException {
        Delivery delivery = blobs.deliver(internal(request));
        return delivery instanceof Delivery.Complete(BlobFile file, String _)
                ? new Delivery.Complete(file, grant.mediaType())
                : delivery;
    }

    /** Does nothing, because the client's credentials may be used only until its current request ends. */
    @Override
    public void startEarly(BlobRequest request) {}

    @Override
    public Delivery peek(BlobRequest request) throws InterruptedException {
        return blobs.peek(internal());
    }

    /** A grant is for one blob, so there is nothing to batch. */
    @Override
    public Map<Digest, String> downloadBatch(Map<BlobRequest, Long> sizes) {
        return Map.of();
    }

    @Override
    public boolean read(BlobRequest request, long sizeBytes, ByteRange bytes, Need need, Sink sink)
            throws FetchFailed, IOException, InterruptedException {
        return blobs.read(internal(), sizeBytes, bytes, need, sink);
    }

    @Override
    public boolean isStored(Digest digest) {
        return blobs.isStored(name);
    }

    @Override
    public boolean isHeld(Digest digest) {
        return blobs.isHeld(name);
    }

    @Override
    public void wrongBytesLeft(Digest digest, String why) {
        blobs.wrongBytesLeft(name, why);
    }

    @Override
    public void close() {
        source.revoke();
    }
}
