package ringpull.origin.http;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.ScheduledFuture;
import ringpull.core.limits.Wait;
import ringpull.origin.OriginStream;

/** A response body as a stream. */
final class ContentStream implements OriginStream {
    /** The default media type. */
    static final String OCTETS = "application/octet-stream";

    private static final int STEP_BYTES = 64 << 10;

    private final EndpointAnswer reached;
    private final String mediaType;
    private final long sizeBytes;
    private final InputStream body;

    /** Whether the body ends with the blob, so that its connection can be used again. */
    private final boolean exact;

    /** Bytes of the blob in the body after the requested range. */
    private long behind;

    private final long silenceNanos;
    private final ScheduledFuture<?> watch;

    /** When the current read started to wait; 0 if no read is waiting, and before the first byte. */
    private volatile long waitingSince;

    private boolean begun;
    private long windowBytes;
    private long windowNanos;
    private long toSkip;
    private long remaining;

    /**
     * @param body the response body, decoded if necessary
     * @param sizeBytes the size of the whole blob
     * @param toSkip leading bytes to discard
     * @param remaining bytes to return after those; later ones are not awaited
     * @param behind bytes of the blob that follow in the body
     * @param exact whether the body ends after those
     */
    ContentStream(
            EndpointAnswer reached,
            InputStream body,
            long sizeBytes,
            long toSkip,
            long remaining,
            long behind,
            boolean exact) {
        this.reached = reached;
        this.mediaType = reached.answer().mediaType().orElse(OCTETS);
        this.body = body;
        this.sizeBytes = sizeBytes;
        this.toSkip = toSkip;
        this.remaining = remaining;
        this.behind = behind;
        this.exact = exact;
        this.silenceNanos = reached.endpoint().timeouts().nanos(Wait.ORIGIN_STALL);
        this.watch = reached.answer().watch(this::isSilent);
    }

    private boolean isSilent() {
        long since = waitingSince;
        return since != 0 && System.nanoTime() - since > silenceNanos;
    }

    @Override
    public long sizeBytes() {
        return sizeBytes;
    }

    @Override
    public String mediaType() {
        return mediaType;
    }

    @Override
    public boolean authentic() {
        return reached.authentic();
    }

    @Override
    public String endpoint() {
        return reached.endpoint().site();
    }

    @Override
    public boolean acceptsRanges() {
        HttpAnswer answer = reached.answer();
        return answer.status() == 206
                || (toSkip == 0
                        && answer.header("Accept-Ranges")
                                .filter("bytes"::equalsIgnoreCase)
                                .isPresent());
    }

    @Override
    public boolean goOn() {
        boolean more = behind > 0;
        remaining += behind;
        behind = 0;
        return more;
    }

    @Override
    public int read(ByteBuffer into) throws IOException {
        if (toSkip > 0) {
            skip();
        }
        if (remaining == 0) {
            return -1;
        }
        int wanted = (int) Math.min(remaining, into.remaining());
        int length;
        if (into.hasArray()) {
            length = await(into.array(), into.arrayOffset() + into.position(), wanted);
            into.position(into.position() + Math.max(length, 0));
        } else {
            byte[] step = new byte[Math.min(wanted, STEP_BYTES)];
            length = await(step, 0, step.length);
            into.put(step, 0, Math.max(length, 0));
        }
        if (length < 0) {
            throw new EOFException(endpoint() + " ended " + remaining + " bytes early");
        }
        remaining -= length;
        if (remaining == 0 && behind == 0 && exact) {
            watch.cancel(false);
            reached.answer().finished();
        } else if (remaining == 0) {
            close();
        }
        return length;
    }

    /** Reads some bytes. Fails on a read timeout, or if the rate falls below the minimum. */
    private int await(byte[] bytes, int offset, int wanted) throws IOException {
        long start = System.nanoTime();
        waitingSince = begun ? start | 1 : 0;
        int length;
        try (var _ = begun ? null : reached.answer().watchBody()) {
            length = body.read(bytes, offset, wanted);
        } catch (IOException e) {
            if (isSilent() || e instanceof InterruptedIOException) {
                reached.endpoint().foundSlow();
                throw new InterruptedIOException(endpoint() + " stopped sending data (read timeout)");
            }
            throw e;
        } finally {
            waitingSince = 0;
        }
        if (begun) {
            count(System.nanoTime() - start, Math.max(length, 0));
        }
        begun = true;
        return length;
    }

    /** Time in which the caller does not read is not counted against the origin. */
    private void count(long nanos, int length) throws InterruptedIOException {
        Duration window = reached.endpoint().timeouts().of(Wait.ORIGIN_MIB);
        windowNanos += nanos;
        windowBytes += length;
        if (windowNanos < window.toNanos()) {
            return;
        }
        if (windowBytes < 1 << 20) {
            reached.endpoint().foundSlow();
            throw new InterruptedIOException(
                    endpoint() + " sent only " + windowBytes + " bytes in " + window.toSeconds() + " s");
        }
        windowNanos = 0;
        windowBytes = 0;
    }

    private void skip() throws IOException {
        byte[] step = new byte[STEP_BYTES];
        while (toSkip > 0) {
            int length = await(step, 0, (int) Math.min(toSkip, step.length));
            if (length < 0) {
                throw new EOFException(endpoint() + " ended before the requested offset");
            }
            toSkip -= length;
        }
    }

    @Override
    public void close() {
        watch.cancel(false);
        reached.close();
    }
}
