package ringpull.catalog.image;

import java.io.IOException;
import java.nio.ByteBuffer;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Source;
import ringpull.core.blob.Verification;
import ringpull.core.files.FileProblem;
import ringpull.core.limits.Timeouts;
import ringpull.core.manifest.ManifestJson;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.BlobSupplier;
import ringpull.fetch.Delivery;
import ringpull.fetch.Fetch;
import ringpull.origin.OriginStream;

/** Reads a manifest or index into memory and verifies it. Downloads it if necessary. */
public final class ManifestReader {
    private final BlobSupplier blobs;
    private final FetchWait wait;
    private final int bytesMax;

    public ManifestReader(BlobSupplier blobs, Timeouts timeouts) {
        this(blobs, new FetchWait(timeouts));
    }

    ManifestReader(BlobSupplier blobs, FetchWait wait) {
        this(blobs, wait, ManifestJson.BYTES_MAX);
    }

    private ManifestReader(BlobSupplier blobs, FetchWait wait, int bytesMax) {
        this.blobs = blobs;
        this.wait = wait;
        this.bytesMax = bytesMax;
    }

    /** Reads another kind of document, with its own size limit, from the members that have it. */
    public byte[] document(Digest digest, int limitBytes) throws PullFailed, InterruptedException {
        return document(digest, Source.RING_ONLY, limitBytes);
    }

    /** The same for a blob that an origin has. */
    public byte[] document(Digest digest, Source source, int limitBytes) throws PullFailed, InterruptedException {
        return new ManifestReader(blobs, wait, limitBytes).config(digest, source);
    }

    /**
     * @param bytes all of it, from position 0
     * @param here whether it was complete on this node before we asked
     * @param passedFrom the origin's endpoint, if the manifest bypassed the store; otherwise empty
     */
    record Manifest(ByteBuffer bytes, boolean here, String passedFrom) {
        int sizeBytes() {
            return bytes.remaining();
        }
    }

    /** A copy of its bytes. */
    public byte[] bytes(Digest digest, Source source) throws PullFailed, InterruptedException {
        return copy(read(digest, source).bytes());
    }

    /** The bytes of an image's config. The size limit of manifests applies. */
    byte[] config(Digest digest, Source source) throws PullFailed, InterruptedException {
        return copy(read(digest, ContentKind.BLOB, source).bytes());
    }

    private static byte[] copy(ByteBuffer bytes) {
        byte[] copy = new byte[bytes.remaining()];
        bytes.get(copy);
        return copy;
    }

    Manifest read(Digest digest, Source source) throws PullFailed, InterruptedException {
        return read(digest, ContentKind.MANIFEST, source);
    }

    private Manifest read(Digest digest, ContentKind kind, Source source) throws PullFailed, InterruptedException {
        try {
            return attempt(digest, kind, source);
        } catch (PullFailed e) {
            if (!e.reason().isOfStore()) {
                throw e;
            }
            return attempt(digest, kind, source); // the fetcher now bypasses the store
        }
    }

    private Manifest attempt(Digest digest, ContentKind kind, Source source) throws PullFailed, InterruptedException {
        BlobRequest request = new BlobRequest(digest, kind, source.known());
        String what = PullFailed.blob(kind == ContentKind.MANIFEST ? "manifest" : "config", digest, source);
        try {
            return switch (blobs.deliver(request)) {
                case Delivery.Complete(BlobFile file, String mediaType) ->
                    new Manifest(readAndClose(digest, file), true, "");
                case Delivery.Arriving(Fetch fetch) -> {
                    wait.outlastingOnlyShortLimits()
                            .await(
                                    fetch,
                                    running -> checkSize(
                                            digest, running.sizeBytes().orElse(0)));
                    yield new Manifest(readAndClose(digest, fetch.open()), false, "");
                }
                case Delivery.PassThrough(OriginStream stream, var _, var _) ->
                    new Manifest(verifyAndClose(digest, stream), false, stream.endpoint());
                case Delivery.Manifest(ByteBuffer bytes) -> {
                    checkSize(digest, bytes.remaining());
                    yield new Manifest(bytes, false, "");
                }
                case Delivery.Part _ -> throw new IllegalStateException("all of " + digest + " was requested");
                case Delivery.Nowhere(Reason reason, String detail) -> throw PullFailed.of(what, reason, detail);
            };
        } catch (IOException e) {
            throw PullFailed.of(what, Reason.STORE_FAILED, FileProblem.describe(e));
        } catch (DigestMismatch e) {
            throw PullFailed.of(what, Reason.ORIGIN_INCONSISTENT, String.valueOf(e.getMessage()));
        }
    }

    private ByteBuffer readAndClose(Digest digest, BlobFile file) throws IOException, PullFailed {
        try (file) {
            checkSize(file.digest(), file.sizeBytes());
            ByteBuffer bytes = ByteBuffer.wrap(file.read());
            Verification.of(digest, bytes);
            return bytes;
        } catch (DigestMismatch e) {
            throw new PullFailed(
                    Reason.DAMAGED,
                    digest + " is damaged on this node's disk: run ringpull verify --all, which downloads it again");
        }
    }

    private ByteBuffer verifyAndClose(Digest digest, OriginStream stream)
            throws IOException, PullFailed, DigestMismatch {
        try (stream) {
            checkSize(digest, stream.sizeBytes());
            ByteBuffer bytes = stream.fill(ByteBuffer.allocate((int) stream.sizeBytes()));
            Verification.of(digest, bytes.flip());
            return bytes;
        }
    }

    private void checkSize(Digest digest, long sizeBytes) throws PullFailed {
        if (sizeBytes < 0 || sizeBytes > bytesMax) {
            throw PullFailed.of(
                    digest.toString(),
                    Reason.MALFORMED,
                    sizeBytes + " bytes are more than a manifest may have (" + bytesMax + ")");
        }
    }
}
