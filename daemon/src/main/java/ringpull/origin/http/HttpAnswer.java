package ringpull.origin.http;

import java.io.ByteArrayInputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.hc.client5.http.classic.methods.HttpUriRequestBase;
import org.apache.hc.core5.http.ClassicHttpResponse;
import org.apache.hc.core5.http.Header;
import org.apache.hc.core5.http.HttpEntity;
import org.apache.hc.core5.http.ProtocolException;
import org.jspecify.annotations.Nullable;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.MemoryBudget;
import ringpull.core.limits.Wait;
import ringpull.origin.OriginException;

/** The headers and the open body of a response. Not thread-safe. */
public final class HttpAnswer implements AutoCloseable {
    private static final FoldedLog log = FoldedLog.of(HttpAnswer.class);

    /** An unwanted body up to this size is drained, so that its connection can be reused. */
    private static final int DISCARD_BYTES_MAX = 64 << 10;

    /** A body up to this size needs no reservation in the memory budget. */
    private static final int UNCOUNTED_BYTES_MAX = 64 << 10;

    private static final Set<Integer> REDIRECTS = Set.of(301, 302, 303, 307, 308);

    private static final Pattern MEDIA_TYPE =
            Pattern.compile("[A-Za-z0-9][A-Za-z0-9!#$&^_.+-]{0,126}/[A-Za-z0-9][A-Za-z0-9!#$&^_.+-]{0,126}");

    private static final Pattern MESSAGE = Pattern.compile("\"message\"\\s*:\\s*\"([^\"\\\\]*+)\"");
    private static final Pattern CODE = Pattern.compile("\"code\"\\s*:\\s*\"([A-Z_]{1,64})\"");
    private static final Pattern PLAIN_WORDS = Pattern.compile("[ -~]{1,300}");

    private final HttpPool pool;
    private final HttpRequestSpec question;
    private final HttpUrl url;
    private final HttpUriRequestBase request;
    private final ClassicHttpResponse response;
    private final AtomicLong receivedBytes = new AtomicLong();
    private boolean finished;
    private boolean isClosed;
    private boolean isConfidential;
    private String errorBody = "";

    HttpAnswer(HttpPool pool, HttpRequestSpec question, HttpUriRequestBase request, ClassicHttpResponse response) {
        this.pool = pool;
        this.question = question;
        this.url = question.url();
        this.request = request;
        this.response = response;
        this.finished = response.getEntity() == null;
    }

    /** The host that has sent this response. */
    public String host() {
        return url.host();
    }

    public int status() {
        return response.getCode();
    }

    public Optional<String> header(String name) {
        return Optional.ofNullable(response.getFirstHeader(name)).map(Header::getValue);
    }

    public Stream<String> headers(String name) {
        return Arrays.stream(response.getHeaders(name)).map(Header::getValue);
    }

    /** All headers, by their names in lower case. */
    public Map<String, List<String>> headers() {
        return Arrays.stream(response.getHeaders())
                .collect(Collectors.groupingBy(
                        header -> header.getName().toLowerCase(Locale.ROOT),
                        Collectors.mapping(Header::getValue, Collectors.toList())));
    }

    /** The Content-Length; empty if there is none. */
    public Optional<Long> length() throws OriginException {
        try {
            return ContentLength.stated(response);
        } catch (ProtocolException e) {
            throw malformed("an invalid Content-Length");
        }
    }

    /** The media type without parameters; empty if it is missing or invalid. */
    public Optional<String> mediaType() {
        String text = header("Content-Type").orElse("");
        int semicolon = text.indexOf(';');
        String type = (semicolon < 0 ? text : text.substring(0, semicolon)).strip();
        return MEDIA_TYPE.matcher(type).matches() ? Optional.of(type) : Optional.empty();
    }

    /** The redirect target; empty if this is not a redirect. */
    public Optional<HttpUrl> redirect() throws OriginException {
        if (!REDIRECTS.contains(status())) {
            return Optional.empty();
        }
        try {
            return Optional.of(url.resolve(header("Location").orElse("")));
        } catch (IllegalArgumentException e) {
            close();
            throw malformed("a redirect without a valid Location");
        }
    }

    /**
     * Resolves a URL from a header against the URL of the request.
     *
     * @throws IllegalArgumentException if the result is not an HTTP URL
     */
    public HttpUrl resolve(String reference) {
        return url.resolve(reference);
    }

    /** Reads the whole body within the response timeout. */
    public byte[] body(int maxBytes) throws OriginException, InterruptedException {
        return body(maxBytes, MemoryBudget.current())
                .orElseThrow(() -> malformed("a body larger than the limit of " + maxBytes + " bytes"));
    }

    /**
     * Reads the whole body; empty if it exceeds the limit.
     *
     * @param memory is charged while a large body is being read
     */
    public Optional<byte[]> body(int maxBytes, MemoryBudget memory) throws OriginException, InterruptedException {
        long expected = length().orElse((long) maxBytes);
        if (expected > maxBytes) {
            return Optional.empty();
        }
        ScheduledFuture<?> deadline = pool.deadline(request, pool.timeouts().of(Wait.ORIGIN_ANSWER));
        try (var _ = watchBody()) {
            byte[] bytes = stream().readNBytes(Math.min(maxBytes, UNCOUNTED_BYTES_MAX) + 1);
            if (bytes.length > UNCOUNTED_BYTES_MAX) {
                // readNBytes collects pieces and then copies them.
                try (var _ = memory.reserve(2 * expected, pool.timeouts().of(Wait.ORIGIN_EARLY))) {
                    bytes = new SequenceInputStream(new ByteArrayInputStream(bytes), stream()).readNBytes(maxBytes + 1);
                }
            }
            if (bytes.length > maxBytes) {
                return Optional.empty();
            }
            finished();
            if (status() >= 400 && bytes.length > 0) {
                errorBody = new String(bytes, StandardCharsets.UTF_8);
            }
            return Optional.of(bytes);
        } catch (MemoryBudget.Exhausted e) {
            throw new OriginException.Busy(String.valueOf(e.getMessage()), Duration.ZERO);
        } catch (IOException e) {
            throw pool.failure(url, e, request.isCancelled());
        } finally {
            deadline.cancel(false);
        }
    }

    /** The body as a stream that owns this answer. A body that ends before its length or its last chunk is an IOException. */
    public InputStream content() throws OriginException {
        long lengthBytes = length().orElse(-1L);
        return new InputStream() {
            private long readBytes;

            @Override
            public int read() throws IOException {
                byte[] one = new byte[1];
                return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
            }

            @Override
            public int read(byte[] bytes, int offset, int wanted) throws IOException {
                if (finished) {
                    return -1;
                }
                int length = stream().read(bytes, offset, wanted);
                readBytes += Math.max(0, length);
                if (length < 0 || readBytes == lengthBytes) {
                    finished();
                }
                return length;
            }

            @Override
            public void close() {
                HttpAnswer.this.close();
            }
        };
    }

    /** The raw body; an empty stream if there is none. */
    InputStream stream() throws IOException {
        @Nullable HttpEntity entity = response.getEntity();
        return new FilterInputStream(entity == null ? InputStream.nullInputStream() : entity.getContent()) {
            @Override
            public int read(byte[] bytes, int offset, int wanted) throws IOException {
                int length = in.read(bytes, offset, wanted);
                receivedBytes.addAndGet(Math.max(0, length));
                return length;
            }
        };
    }

    /** Call this around reads of a small body, or of the beginning of a large one. See {@link HttpPool#watchBody}. */
    HttpPool.BodyWatch watchBody() {
        return pool.watchBody(question, status(), receivedBytes::get, request::cancel);
    }

    /** Returns the connection to the pool, after the body was read to its end. */
    void finished() throws IOException {
        stream().close();
        finished = true;
    }

    /** Discards the body. */
    public void discard() throws InterruptedException {
        try (this) {
            if (length().orElse(Long.MAX_VALUE) <= DISCARD_BYTES_MAX) {
                body(DISCARD_BYTES_MAX);
            }
        } catch (OriginException e) {
            return; // then the connection is closed instead
        }
    }

    /** Keeps the server's text out of the message of a {@link #failure(String)}, which clients and other members may read. It is logged instead. */
    public void markConfidential() {
        isConfidential = true;
    }

    /** Converts an error response to an exception. */
    public OriginException failure(String wanted) {
        String message = url + " answered " + status() + " for " + wanted;
        Instant now = pool.clock().instant();
        Duration wait = header("Retry-After")
                .or(() -> header("RateLimit").flatMap(RetryAfter::inRateLimit))
                .map(text -> RetryAfter.parse(text, now))
                .orElse(Duration.ZERO);
        return switch (status()) {
            case 401, 403 -> new OriginException.Denied(message).explained(explanation());
            case 404, 410 -> new OriginException.NotFound(message).explained(explanation());
            case 501, 505 -> new OriginException.Unreachable(message); // a missing feature is no overload
            default ->
                status() == 408 || status() == 429 || status() >= 500
                        ? OriginException.ofStatus(status(), message + quote(), wait)
                        : new OriginException.Malformed(message);
        };
    }

    /** Reads the body of an error, and returns its message in parentheses. */
    private String quote() {
        if (!finished && !isClosed) {
            try {
                discard();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
        String text = explanation().inParentheses();
        if (isConfidential && !text.isEmpty()) {
            log.warn("{} answered {} to this node's login{}", url, status(), text);
            return "";
        }
        return text;
    }

    /** What a registry's or the hub's error says, if its body has been read. The text is empty if it might quote a credential. */
    public OriginException.Explanation explanation() {
        return new OriginException.Explanation(
                inBody(CODE).orElse(""),
                header("X-Error-Message")
                        .or(() -> inBody(MESSAGE))
                        .filter(text -> PLAIN_WORDS.matcher(text).matches() && !question.mayBeQuotedIn(text))
                        .orElse(""));
    }

    private Optional<String> inBody(Pattern field) {
        return field.matcher(errorBody).results().findFirst().map(found -> found.group(1));
    }

    /** Converts a failure to read the body. */
    OriginException failure(IOException e) throws InterruptedException {
        return pool.failure(url, e, false);
    }

    public OriginException.Malformed malformed(String what) {
        return new OriginException.Malformed(url + " sent " + what);
    }

    /**
     * Enforces the read timeout.
     *
     * @param isOverdue polled regularly; the body is aborted once it returns true
     */
    ScheduledFuture<?> watch(BooleanSupplier isOverdue) {
        Runnable poll = () -> {
            if (isOverdue.getAsBoolean()) {
                request.cancel();
            }
        };
        return pool.watch(poll, pool.timeouts().of(Wait.ORIGIN_STALL).dividedBy(4));
    }

    /** Aborts the request without waiting for the rest of the body. */
    @Override
    public void close() {
        isClosed = true;
        if (!finished) {
            request.cancel();
        }
        try {
            response.close();
        } catch (IOException e) {
            finished = true; // closed all the same
        }
    }
}
