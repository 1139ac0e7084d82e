package ringpull.api.mirror;

import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ManifestType;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.range.BlobPart;

/**
 * A blob that one client waits for.
 *
 * @param age of the cached tag resolution, if the registry is unreachable
 * @param own headers for every response to this request
 * @param headersDueNanos the deadline for headers or a 404, on the monotonic clock
 * @param maxWait the client's timeout for the next byte
 */
record WantedBlob(
        BlobRequest blob,
        Optional<Duration> age,
        boolean head,
        RequestedRange range,
        HttpHeaders own,
        long headersDueNanos,
        Duration maxWait) {
    /** Lazy-pulling clients and model hub clients time out after five to ten seconds. */
    private static final Duration LAZY = Duration.ofSeconds(4);

    /** Part of the User-Agent of huggingface_hub. */
    private static final String HUB_CLIENT = "hf_hub/";

    static final String UNKNOWN_TYPE = "application/octet-stream";

    WantedBlob {
        blob = part(head, range).map(blob::only).orElse(blob);
    }

    /** The part that this client needs; empty for the whole blob. */
    private static Optional<BlobPart> part(boolean head, RequestedRange range) {
        if (head) {
            return Optional.of(new BlobPart.Size());
        }
        return switch (range) {
            case RequestedRange.From(long first, long last)
            when range.isBounded() -> Optional.of(new BlobPart.Bytes(first, last));
            case RequestedRange.Last(long count) -> Optional.of(new BlobPart.End(count));
            default -> Optional.empty();
        };
    }

    /** Returns how long this kind of client waits for a byte. Other clients use the configured timeout. */
    static Duration maxWait(RequestedRange range, String userAgent, Duration others) {
        boolean lazy = range.isBounded() || userAgent.contains(HUB_CLIENT) || userAgent.startsWith("git-lfs/");
        return lazy && LAZY.compareTo(others) < 0 ? LAZY : others;
    }

    /**
     * Whether the client has no fallback, and can be made to restart or fail after wrong bytes. This is true of model hub
     * clients that read to the end of the file.
     */
    boolean startsOver(long sizeBytes, long end) {
        return end == sizeBytes && isHubs();
    }

    boolean isHubs() {
        return blob.source().orElse(null) instanceof Source.Hub;
    }

    /** The same for one of several ranges. */
    WantedBlob only(RequestedRange.From one, long dueNanos) {
        return new WantedBlob(blob, age, head, one, own, dueNanos, maxWait);
    }

    Digest digest() {
        return blob.digest();
    }

    /** The bytes to send, once the size is known. */
    RequestedRange.Selection select(long sizeBytes) throws Refusal {
        return blob.kind() == ContentKind.MANIFEST ? range.selectLeniently(sizeBytes) : range.select(sizeBytes);
    }

    Refusal unknown(Reason reason, String detail) {
        return Refusal.unknown(blob.kind(), reason, detail);
    }

    /** Whether the Content-Type can be derived from the source's media type, without inspecting the bytes. */
    boolean typeIsKnown(String stated) {
        return blob.kind() == ContentKind.BLOB || ManifestType.isExact(stated);
    }

    /** The Content-Type where {@link #typeIsKnown}. */
    String type(String stated) {
        return ManifestType.isMediaType(stated) ? stated : UNKNOWN_TYPE;
    }

    /** The Content-Type of a complete, verified file. */
    String type(String stated, BlobFile file) throws Refusal, IOException {
        if (typeIsKnown(stated)) {
            return type(stated);
        }
        Optional<String> own = ManifestType.of(file);
        if (own.isPresent()) {
            return own.get();
        }
        throw unknown(Reason.NOT_MANIFEST, digest() + " is in the store, but is not a manifest");
    }

    HttpResponseStatus status(RequestedRange.Selection selection) {
        return selection.partial() ? HttpResponseStatus.PARTIAL_CONTENT : HttpResponseStatus.OK;
    }

    HttpHeaders headers(String type, long sizeBytes, RequestedRange.Selection selection) {
        HttpHeaders headers = describe(own, digest(), type, selection.bytes().length());
        stamp(headers, age);
        if (selection.partial()) {
            headers.set(HttpHeaderNames.CONTENT_RANGE, contentRange(selection.bytes(), sizeBytes));
        }
        return headers;
    }

    static String contentRange(ByteRange bytes, long sizeBytes) {
        return "bytes " + bytes.offset() + "-" + (bytes.end() - 1) + "/" + sizeBytes;
    }

    /** The headers of every answer that has content. */
    static HttpHeaders describe(HttpHeaders own, Digest digest, String type, long lengthBytes) {
        HttpHeaders headers = new DefaultHttpHeaders().set(own);
        headers.set(HttpHeaderNames.CONTENT_TYPE, type);
        headers.set(HttpHeaderNames.CONTENT_LENGTH, lengthBytes);
        headers.set(HttpHeaderNames.ACCEPT_RANGES, "bytes");
        headers.set("Docker-Content-Digest", digest.toString());
        return headers;
    }

    /** Sets the Age header (RFC 9111): the seconds since the registry's response. */
    static void stamp(HttpHeaders headers, Optional<Duration> age) {
        age.ifPresent(since -> headers.set(HttpHeaderNames.AGE, since.toSeconds()));
    }

    static HttpHeaders echo(Optional<String> registry) {
        HttpHeaders headers = new DefaultHttpHeaders();
        registry.ifPresent(name -> headers.set(ApiRequest.NAMESPACE_HEADER, name));
        return headers;
    }
}
