package ringpull.api.mirror.hub;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.Optional;
import ringpull.api.mirror.exchange.Abort;
import ringpull.api.mirror.exchange.BlobHeaders;
import ringpull.api.mirror.exchange.ClientGone;
import ringpull.api.mirror.exchange.Refusal;
import ringpull.api.mirror.exchange.Reply;
import ringpull.api.mirror.exchange.RequestedRange;
import ringpull.catalog.hub.HubFailed;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Reason;
import ringpull.origin.hub.ContentRange;

/**
 * Streams a response of the hub to a client, one small buffer at a time. The client gets exactly the range that it requested, even
 * if the hub sent more. A body that is cut short ends the connection before the stated length or the last chunk.
 */
final class HubBody {
    private static final int BUFFER_BYTES = 16 << 10;
    private static final long UNKNOWN = -1;

    private final HubRequest request;
    private final HttpHeaders headers;
    private final InputStream body;
    private HttpResponseStatus status;
    private long skipBytes;
    private long lengthBytes;

    /** @param headers contain a Content-Length if the length of the body is known */
    HubBody(HubRequest request, int status, HttpHeaders headers, InputStream body) {
        this.request = request;
        this.status = HttpResponseStatus.valueOf(status);
        this.headers = headers;
        this.body = body;
        String length = headers.get(HttpHeaderNames.CONTENT_LENGTH);
        this.lengthBytes = length == null ? UNKNOWN : Long.parseLong(length);
    }

    HttpResponseStatus status() {
        return status;
    }

    boolean isError() {
        return status.code() >= 400;
    }

    /** @param chunks whether the client understands chunked transfer encoding */
    void send(Reply reply, boolean chunks) throws Refusal, Abort, ClientGone, InterruptedException {
        if (request.head() || status.code() == 204 || status.code() == 304) {
            reply.start(status, headers);
            return;
        }
        if (status.code() == 200 || status.code() == 206) {
            selectRange();
        }
        if (lengthBytes != UNKNOWN) {
            headers.set(HttpHeaderNames.CONTENT_LENGTH, lengthBytes);
        } else if (chunks) {
            headers.set(HttpHeaderNames.TRANSFER_ENCODING, HttpHeaderValues.CHUNKED);
        } else {
            throw Refusal.malformed(
                    HttpResponseStatus.HTTP_VERSION_NOT_SUPPORTED,
                    "the hub's response has no length, and HTTP/1.0 cannot show that it is complete: use HTTP/1.1");
        }
        reply.start(status, headers);
        copy(reply);
    }

    /**
     * Some clients treat the body as their range without checking the status, so a range is never ignored for a file.
     */
    private void selectRange() throws Refusal {
        RequestedRange range = request.range(headers);
        Optional<ContentRange> received = received();
        if (range instanceof RequestedRange.Many || (received.isEmpty() && status.code() == 206 && range.isRange())) {
            return; // the hub's own response describes its content
        }
        if (received.isEmpty() || isEncoded()) {
            boolean wantsAll = !range.isRange() || range.equals(new RequestedRange.From(0, Long.MAX_VALUE));
            if (status.code() == 200 && (wantsAll || request.path().isApi())) {
                return;
            }
            if (status.code() == 200 || received.isEmpty()) {
                throw invalid("the hub did not send the requested bytes, and its response has no usable length");
            }
        }
        ContentRange sent = received.orElseThrow();
        RequestedRange.Selection wanted = range.select(sent.sizeBytes());
        ByteRange bytes = wanted.bytes();
        if (bytes.offset() < sent.offset() || bytes.end() > sent.end()) {
            throw invalid("the hub sent a different range than the one requested");
        }
        skipBytes = bytes.offset() - sent.offset();
        lengthBytes = bytes.length();
        status = wanted.partial() ? HttpResponseStatus.PARTIAL_CONTENT : HttpResponseStatus.OK;
        headers.remove(HttpHeaderNames.CONTENT_RANGE);
        if (wanted.partial()) {
            headers.set(HttpHeaderNames.CONTENT_RANGE, BlobHeaders.contentRange(bytes, sent.sizeBytes()));
        }
    }

    /** The part of the content that the hub's body holds; empty if the size of the content is unknown. */
    private Optional<ContentRange> received() {
        Optional<ContentRange> declared = ContentRange.parse(headers.get(HttpHeaderNames.CONTENT_RANGE, ""))
                .filter(part ->
                        status.code() == 206 || lengthBytes == UNKNOWN || lengthBytes == part.end() - part.offset());
        return declared.isPresent() || status.code() == 206 || lengthBytes == UNKNOWN
                ? declared
                : Optional.of(new ContentRange(0, lengthBytes, lengthBytes));
    }

    private boolean isEncoded() {
        return !headers.get(HttpHeaderNames.CONTENT_ENCODING, "identity").equalsIgnoreCase("identity");
    }

    private static Refusal invalid(String detail) {
        return HubRefusals.permanent(new HubFailed(Reason.MALFORMED, detail));
    }

    private void copy(Reply reply) throws Abort, ClientGone, InterruptedException {
        byte[] buffer = new byte[BUFFER_BYTES];
        while (skipBytes > 0) {
            skipBytes -= read(buffer, skipBytes);
        }
        long left = lengthBytes == UNKNOWN ? Long.MAX_VALUE : lengthBytes;
        while (left > 0) {
            int length = read(buffer, left);
            if (length < 0) {
                return;
            }
            reply.send(ByteBuffer.wrap(buffer, 0, length));
            left -= length;
        }
    }

    /** Returns -1 only at the regular end of a body of unknown length. */
    private int read(byte[] buffer, long maxBytes) throws Abort, InterruptedException {
        String cause = "it ended early";
        try {
            int length = body.read(buffer, 0, (int) Math.min(buffer.length, maxBytes));
            if (length >= 0 || lengthBytes == UNKNOWN) {
                return length;
            }
        } catch (IOException e) {
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            cause = e.getClass().getSimpleName(); // the message may quote the body
        }
        throw new Abort(
                Reason.UNREACHABLE,
                "the hub's response for " + request.path().text().replaceFirst("\\?.*", "") + " is incomplete: "
                        + cause);
    }
}
