package ringpull.origin.http;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.zip.GZIPInputStream;
import ringpull.core.blob.ByteRange;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.http.HttpEndpoint.Purpose;

/** Opens blobs and ranges as streams: requests the range, and locates it in the response. */
public final class HttpContent {
    /** How far a body of unknown length is read ahead to find its end. */
    private static final int AHEAD_BYTES = 1 << 20;

    private HttpContent() {}

    /**
     * Opens a blob from an offset to its end. If the endpoint ignores ranges, the leading bytes are skipped.
     *
     * @param known the size from another source; used only if the endpoint reports none
     */
    public static OriginStream open(Get get, long offset, OptionalLong known)
            throws OriginException, InterruptedException {
        Map<String, String> range = offset == 0 ? Map.of() : Map.of("Range", "bytes=" + offset + "-");
        EndpointAnswer reached = get.send("GET", range, Purpose.CONTENT);
        if (reached.answer().status() == 416 && offset > 0) {
            reached.answer().discard();
            reached = get.send("GET", Map.of(), Purpose.CONTENT);
        }
        return stream(get, reached, offset, Long.MAX_VALUE, known);
    }

    /** Opens a whole file whose server never stores it compressed. If a proxy has compressed it, an unknown size is requested with HEAD. */
    public static OriginStream openUncompressed(Get get, OptionalLong known)
            throws OriginException, InterruptedException {
        EndpointAnswer reached = get.send("GET", Map.of(), Purpose.CONTENT);
        OptionalLong size = known;
        if (known.isEmpty() && isWhole(reached.answer()) && ContentEncoding.isClaimed(reached.answer())) {
            try {
                size = sizeAlone(get);
            } catch (OriginException | InterruptedException e) {
                reached.close();
                throw e;
            }
        }
        return stream(get, reached, 0, Long.MAX_VALUE, size);
    }

    /** Opens a range. An endpoint that ignores ranges can serve only a range at offset 0. */
    public static OriginStream openRun(Get get, ByteRange run, OptionalLong known)
            throws OriginException, InterruptedException {
        Map<String, String> range = Map.of("Range", "bytes=" + run.offset() + "-" + (run.end() - 1));
        EndpointAnswer reached = get.send("GET", range, Purpose.CONTENT);
        // Some servers reject a range that ends beyond the blob, and some invent one for an empty blob.
        boolean isEmpty = reached.answer().header("Content-Range").orElse("").endsWith("/0");
        if ((reached.answer().status() == 416 || isEmpty) && run.offset() == 0) {
            reached.answer().discard();
            reached = get.send("GET", Map.of(), Purpose.CONTENT);
        }
        if (isWhole(reached.answer()) && run.offset() > 0) {
            reached.close();
            throw reached.answer().malformed("the whole blob in response to a range request");
        }
        return stream(get, reached, run.offset(), run.end(), known);
    }

    private static boolean isWhole(HttpAnswer answer) {
        return answer.status() >= 200 && answer.status() < 300 && !isPart(answer);
    }

    /** Some object stores send a part with status 200. */
    private static boolean isPart(HttpAnswer answer) {
        return answer.status() == 206 || (answer.status() == 200 && ReceivedRange.isLessThanAll(answer));
    }

    private static OriginStream stream(Get get, EndpointAnswer reached, long offset, long end, OptionalLong known)
            throws OriginException, InterruptedException {
        HttpAnswer answer = reached.answer();
        try {
            if (isPart(answer)) {
                boolean sizeIsMissing = known.isEmpty() && ReceivedRange.leavesSizeOpen(answer);
                ReceivedRange range = ReceivedRange.of(answer, offset, end, sizeIsMissing ? sizeAlone(get) : known);
                return stream(reached, answer.stream(), range.sizeBytes(), range.from(), range.to(), offset, end);
            }
            if (!isWhole(answer)) {
                throw reached.home() ? reached.failure() : reached.failure().inconclusive();
            }
            try (var _ = answer.watchBody()) {
                return whole(get, reached, offset, end, known);
            }
        } catch (OriginException e) {
            answer.discard();
            throw e;
        } catch (IOException e) {
            throw answer.failure(e);
        }
    }

    private static OriginStream whole(Get get, EndpointAnswer reached, long offset, long end, OptionalLong known)
            throws OriginException, IOException, InterruptedException {
        HttpAnswer answer = reached.answer();
        Optional<Long> length = answer.length();
        InputStream body = answer.stream();
        boolean differs = known.isPresent() && !length.equals(Optional.of(known.getAsLong()));
        if (differs && ContentEncoding.isClaimed(answer)) {
            BufferedInputStream begin = new BufferedInputStream(body);
            begin.mark(3);
            boolean compressed = ContentEncoding.isGzip(begin.readNBytes(3));
            begin.reset();
            if (compressed) {
                return stream(reached, new GZIPInputStream(begin), known.getAsLong(), 0, Long.MAX_VALUE, offset, end);
            }
            body = begin;
        }
        if (length.isPresent()) {
            return stream(reached, body, length.get(), 0, length.get(), offset, end);
        }
        if (known.isPresent()) {
            return stream(reached, body, known.getAsLong(), 0, Long.MAX_VALUE, offset, end);
        }
        return withoutLength(get, reached, body, offset, end);
    }

    /** A small body is read to its end. The length of a larger one is requested with HEAD. */
    private static OriginStream withoutLength(Get get, EndpointAnswer reached, InputStream body, long offset, long end)
            throws OriginException, IOException, InterruptedException {
        BufferedInputStream ahead = new BufferedInputStream(body, AHEAD_BYTES + 1);
        ahead.mark(AHEAD_BYTES + 1);
        int length = ahead.readNBytes(AHEAD_BYTES + 1).length;
        ahead.reset();
        // Google decompresses such an object for a GET, but its HEAD may state the stored size.
        boolean isTranscoded =
                reached.answer().header("x-goog-stored-content-encoding").equals(Optional.of("gzip"));
        OptionalLong size =
                length <= AHEAD_BYTES ? OptionalLong.of(length) : isTranscoded ? OptionalLong.empty() : sizeAlone(get);
        if (size.orElse(-1) < length) {
            throw reached.answer()
                    .malformed("a blob without its size"
                            + (isTranscoded
                                    ? ", because it is stored with Content-Encoding: gzip. Upload it without that"
                                    : ""));
        }
        return stream(reached, ahead, size.getAsLong(), 0, Long.MAX_VALUE, offset, end);
    }

    private static OptionalLong sizeAlone(Get get) throws OriginException, InterruptedException {
        try (EndpointAnswer head = get.send("HEAD", Map.of(), Purpose.ANSWER)) {
            Optional<Long> length = head.answer().length();
            return head.answer().status() == 200 && length.isPresent()
                    ? OptionalLong.of(length.get())
                    : OptionalLong.empty();
        }
    }

    /**
     * @param from the offset of the body's first byte in the blob
     * @param to the end of the body in the blob (exclusive), if known
     */
    private static OriginStream stream(
            EndpointAnswer reached, InputStream body, long size, long from, long to, long offset, long end)
            throws OriginException {
        if (size < offset) {
            throw reached.answer()
                    .malformed("a blob of " + size + " bytes in response to a request from byte " + offset);
        }
        long last = Math.min(end, size);
        long behind = Math.max(0, Math.min(to, size) - last);
        return new ContentStream(reached, body, size, offset - from, last - offset, behind, to == last + behind);
    }

    /** Requests the blob from an endpoint, with these additional headers. */
    @FunctionalInterface
    public interface Get {
        EndpointAnswer send(String method, Map<String, String> headers, Purpose purpose)
                throws OriginException, InterruptedException;
    }
}
