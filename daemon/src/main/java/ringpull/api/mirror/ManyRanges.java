package ringpull.api.mirror;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.UUID;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.fetch.Delivery;

/**
 * Several ranges of a blob in one response: {@code multipart/byteranges} of RFC 9110. Each range is sent like a separate
 * response, whose headers become the part's headers. Ranges past the end of the blob are omitted.
 */
final class ManyRanges implements Output {
    private final Output whole;
    private final List<RequestedRange.From> ranges;
    private final String boundary = UUID.randomUUID().toString();
    private long sizeBytes = Long.MAX_VALUE;
    private boolean started;

    /** @param ranges in ascending order, without overlaps */
    ManyRanges(Output whole, List<RequestedRange.From> ranges) {
        this.whole = whole;
        this.ranges = ranges;
    }

    /** Starts the next range. Returns false if it, and so every later one, is past the end of the blob. */
    boolean begin(RequestedRange.From range) {
        started = false;
        return range.first() < sizeBytes;
    }

    /** All ranges were sent. */
    void end() throws ClientGone, InterruptedException {
        if (sizeBytes > 0) {
            whole.send(ByteBuffer.wrap(last()));
        }
    }

    @Override
    public boolean started() {
        return started;
    }

    @Override
    public void from(Delivery delivery) {
        whole.from(delivery);
    }

    @Override
    public long sentBytes() {
        return whole.sentBytes();
    }

    @Override
    public void start(HttpResponseStatus code, HttpHeaders headers) throws ClientGone, InterruptedException {
        started = true;
        String range = headers.get(HttpHeaderNames.CONTENT_RANGE);
        if (range == null) { // all ranges are ignored for an empty blob
            sizeBytes = 0;
            whole.start(code, headers);
            return;
        }
        String type = headers.get(HttpHeaderNames.CONTENT_TYPE);
        if (!whole.started()) {
            sizeBytes = Long.parseLong(range.substring(range.indexOf('/') + 1));
            HttpHeaders all = headers.copy();
            all.remove(HttpHeaderNames.CONTENT_RANGE);
            all.set(HttpHeaderNames.CONTENT_TYPE, "multipart/byteranges; boundary=" + boundary);
            all.set(HttpHeaderNames.CONTENT_LENGTH, length(type));
            whole.start(code, all);
        }
        whole.send(ByteBuffer.wrap(head(type, range)));
    }

    private long length(String type) {
        long length = last().length;
        for (RequestedRange.From range : ranges) {
            if (range.first() < sizeBytes) {
                ByteRange bytes = range.in(sizeBytes);
                length += head(type, WantedBlob.contentRange(bytes, sizeBytes)).length + bytes.length();
            }
        }
        return length;
    }

    private byte[] head(String type, String range) {
        return ("\r\n--" + boundary + "\r\nContent-Type: " + type + "\r\nContent-Range: " + range + "\r\n\r\n")
                .getBytes(US_ASCII);
    }

    private byte[] last() {
        return ("\r\n--" + boundary + "--\r\n").getBytes(US_ASCII);
    }

    @Override
    public void send(BlobFile file, ByteRange part) throws ClientGone, InterruptedException {
        whole.send(file, part);
    }

    @Override
    public void send(ByteBuffer bytes) throws ClientGone, InterruptedException {
        whole.send(bytes);
    }
}
