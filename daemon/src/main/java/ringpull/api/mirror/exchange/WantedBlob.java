package ringpull.api.mirror.exchange;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.manifest.ManifestType;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.range.BlobPart;

/**
 * A blob that one client waits for.
 *
 * @param age of the cached tag resolution, if the registry is unreachable
 * @param protocolHeaders are added to the response
 * @param headersDueNanos the deadline for headers or an error, on the monotonic clock
 * @param maxWait the client's timeout for the next byte
 * @param patience how long a client that has no fallback waits for progress; zero for other clients
 */
record WantedBlob(
        BlobRequest blob,
        Optional<Duration> age,
        boolean head,
        RequestedRange range,
        HttpHeaders protocolHeaders,
        long headersDueNanos,
        Duration maxWait,
        Duration patience) {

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

    /** Returns how long a client waits for a byte. Lazy clients and model loaders are impatient, and others use the configured timeout. */
    static Duration maxWait(boolean isImpatient, Duration others, Timeouts timeouts) {
        Duration brief = timeouts.of(Wait.LAZY_CLIENT);
        return isImpatient && brief.compareTo(others) < 0 ? brief : others;
    }

    /** Returns the request for one of several ranges. */
    WantedBlob only(RequestedRange.From one, long dueNanos) {
        return new WantedBlob(blob, age, head, one, protocolHeaders, dueNanos, maxWait, patience);
    }

    /** Returns this timeout, or the longer one of a client that has no fallback. */
    long timeoutNanos(Duration usual) {
        return Math.max(usual.toNanos(), patience.toNanos());
    }

    /** Whether this may be the resume of a response that was just aborted, by a client that can turn to the registry instead. */
    boolean resumesAborted(AbortedBlobs aborted) {
        return !head && patience.isZero() && aborted.mayResume(digest(), range.isRange());
    }

    Digest digest() {
        return blob.digest();
    }

    /** The bytes to send, once the size is known. */
    RequestedRange.Selection select(long sizeBytes) throws Refusal {
        return blob.kind() == ContentKind.MANIFEST ? range.selectLeniently(sizeBytes) : range.select(sizeBytes);
    }

    Refusal refusal(Reason reason, String detail) {
        return Refusal.of(blob.kind(), reason, detail);
    }

    /** Throws a refusal if no headers were sent yet. Otherwise returns the exception that aborts the body. */
    Abort failure(ResponseSink reply, Reason reason, String detail) throws Refusal {
        if (!reply.started()) {
            throw refusal(reason, detail);
        }
        return new Abort(reason, detail);
    }

    /** Whether the Content-Type can be derived from the source's media type, without inspecting the bytes. */
    boolean typeIsKnown(String sourceType) {
        return blob.kind() == ContentKind.BLOB || ManifestType.isExact(sourceType);
    }

    /** The Content-Type, if {@link #typeIsKnown} is true. */
    String type(String sourceType) {
        return ManifestType.isMediaType(sourceType) ? sourceType : BlobHeaders.UNKNOWN_TYPE;
    }

    /** The Content-Type of a complete, verified file. */
    String type(String sourceType, BlobFile file) throws Refusal, IOException {
        if (typeIsKnown(sourceType)) {
            return type(sourceType);
        }
        return ManifestType.of(file)
                .orElseThrow(() -> refusal(Reason.NOT_MANIFEST, digest() + " is in the store, but is not a manifest"));
    }

    /** The Content-Type of a verified blob. The bytes are all of it, if it is a manifest. */
    String type(String sourceType, byte[] bytes) throws Refusal {
        return typeIsKnown(sourceType)
                ? type(sourceType)
                : ManifestType.of(bytes)
                        .orElseThrow(() -> refusal(Reason.NOT_MANIFEST, digest() + " is not a manifest"));
    }

    /** Sends the status and the headers. */
    void start(ResponseSink reply, String type, long sizeBytes, RequestedRange.Selection selection)
            throws ClientGone, InterruptedException {
        reply.start(selection.status(), headers(type, sizeBytes, selection));
    }

    HttpHeaders headers(String type, long sizeBytes, RequestedRange.Selection selection) {
        HttpHeaders headers = BlobHeaders.of(
                protocolHeaders, digest(), type, selection.bytes().length());
        BlobHeaders.setAge(headers, age);
        if (selection.partial()) {
            headers.set(HttpHeaderNames.CONTENT_RANGE, BlobHeaders.contentRange(selection.bytes(), sizeBytes));
        }
        return headers;
    }
}
