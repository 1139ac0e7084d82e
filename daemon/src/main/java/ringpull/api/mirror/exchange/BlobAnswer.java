package ringpull.api.mirror.exchange;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.UUID;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Reason;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Wait;
import ringpull.fetch.Delivery;
import ringpull.fetch.range.CachedPart;

/** Sends a blob, or ranges of it, to a client from any source. */
public record BlobAnswer(ExchangeContext context) {
    private static final FoldedLog log = FoldedLog.of(BlobAnswer.class);

    /** A request with more ranges downloads the whole blob, which is faster than one registry request per range. */
    private static final int RANGE_READS_MAX = 16;

    void send(WantedBlob wanted, ResponseSink reply) throws Refusal, Abort, IOException, InterruptedException {
        if (wanted.range() instanceof RequestedRange.Many(var ranges)
                && wanted.blob().kind() == ContentKind.BLOB) {
            sendMany(wanted, ranges, reply);
            return;
        }
        Delivery delivery = deliver(wanted);
        try {
            sendFrom(delivery, wanted, reply);
        } catch (Refusal | BlobFile.Unreadable e) {
            boolean mayBypass = e instanceof Refusal refusal
                    ? refusal.reason().isOfStore() && delivery instanceof Delivery.Arriving
                    : !reply.started();
            if (!mayBypass) {
                throw e;
            }
            // The store is full or fails. On a second call the fetcher may stream the blob without storing it.
            Delivery again = deliver(wanted);
            if (again instanceof Delivery.Arriving) {
                throw e;
            }
            sendFrom(again, wanted, reply);
        }
    }

    private void sendMany(WantedBlob wanted, List<RequestedRange.From> ranges, ResponseSink reply)
            throws Refusal, Abort, IOException, InterruptedException {
        if (wanted.head() || ranges.isEmpty()) {
            throw Refusal.manyRanges();
        }
        if (ranges.size() > RANGE_READS_MAX) {
            deliver(wanted).release(); // starts the download of the whole blob
        }
        ManyRanges multipart = new ManyRanges(reply, ranges);
        try {
            for (RequestedRange.From range : ranges) {
                if (!multipart.begin(range)) {
                    break;
                }
                long dueNanos = System.nanoTime()
                        + wanted.timeoutNanos(context.handoff().headerWait());
                WantedBlob one = wanted.only(range, reply.started() ? dueNanos : wanted.headersDueNanos());
                Delivery delivery = deliver(one);
                if (delivery instanceof Delivery.PassThrough) {
                    delivery.release();
                    throw Refusal.manyRanges(); // each would begin at the blob's first byte
                }
                sendFrom(delivery, one, multipart);
            }
            multipart.end();
        } catch (Refusal e) {
            if (reply.started()) {
                throw new Abort(e.reason(), e.detail());
            }
            throw e;
        }
    }

    private Delivery deliver(WantedBlob wanted) throws Refusal, IOException, InterruptedException {
        long leftNanos = Math.max(
                wanted.headersDueNanos() + context.overloadNanos(wanted) - System.nanoTime(),
                context.timeouts().nanos(Wait.CLIENT_CALL_MIN));
        return Tasks.inTime(
                        "mirror-deliver", () -> context.blobs().deliver(wanted.blob()), Delivery::release, leftNanos)
                .orElseThrow(() -> wanted.refusal(Reason.STALLED, "timeout while waiting for the store or the origin"));
    }

    private void sendFrom(Delivery delivery, WantedBlob wanted, ResponseSink reply)
            throws Refusal, Abort, IOException, InterruptedException {
        reply.from(delivery);
        switch (delivery) {
            case Delivery.Complete(BlobFile file, String mediaType) -> {
                try (file) {
                    new CompleteAnswer(wanted, reply, context).send(file, mediaType);
                }
            }
            case Delivery.Arriving(var fetch) -> {
                try (ArrivingAnswer answer = new ArrivingAnswer(wanted, fetch, reply, context)) {
                    answer.send();
                } catch (WithoutLists.Refused e) {
                    throw wanted.failure(reply, WithoutLists.REFUSAL.reason(), WithoutLists.REFUSAL.detail());
                }
            }
            case Delivery.PassThrough pass -> {
                try (var stream = pass.stream()) {
                    log.debug("streaming {} from {} without caching it", wanted.digest(), stream.endpoint());
                    new PassThroughAnswer(wanted, stream, reply, context).send();
                }
            }
            case Delivery.Part(CachedPart part) -> {
                try (part) {
                    send(part.bytes(), part.sizeBytes(), BlobHeaders.UNKNOWN_TYPE, wanted, reply);
                }
            }
            case Delivery.Manifest(ByteBuffer all) -> {
                ByteRange range = wanted.select(all.remaining()).bytes();
                ByteBuffer bytes = all.slice((int) range.offset(), (int) range.length());
                byte[] json = new byte[all.remaining()];
                all.get(0, json);
                send(List.of(bytes), all.remaining(), wanted.type("", json), wanted, reply);
            }
            case Delivery.Nowhere(Reason reason, String detail) -> throw wanted.refusal(reason, detail);
        }
    }

    /** Sends the selected bytes from memory. */
    private static void send(List<ByteBuffer> bytes, long sizeBytes, String type, WantedBlob wanted, ResponseSink reply)
            throws Refusal, IOException, InterruptedException {
        wanted.start(reply, type, sizeBytes, wanted.select(sizeBytes));
        if (!wanted.head()) {
            for (ByteBuffer piece : bytes) {
                reply.send(piece);
            }
        }
    }

    /**
     * Several ranges of a blob in one response: {@code multipart/byteranges} of RFC 9110. Each range is sent like a separate
     * response, whose headers become the part's headers. Ranges past the end of the blob are omitted.
     */
    private static final class ManyRanges implements ResponseSink {
        private final ResponseSink whole;
        private final List<RequestedRange.From> ranges;
        private final String boundary = UUID.randomUUID().toString();
        private long sizeBytes = Long.MAX_VALUE;
        private boolean started;

        /** @param ranges in ascending order, without overlaps */
        ManyRanges(ResponseSink whole, List<RequestedRange.From> ranges) {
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
                    length += head(type, BlobHeaders.contentRange(bytes, sizeBytes)).length + bytes.length();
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
}
