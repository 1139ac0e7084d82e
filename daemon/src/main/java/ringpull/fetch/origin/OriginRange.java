package ringpull.fetch.origin;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Source;
import ringpull.core.limits.Retry;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.BlobTrace;
import ringpull.origin.ForwardingStream;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;

/**
 * Reads a range of a blob from its origin. If a response ends early, the next one continues at the same byte, for as long as {@link Retry}
 * allows. Each response is checked before its first byte is read, and all bytes are counted in the trace.
 *
 * <p>Once it is {@linkplain #open open}, this is a stream that hides the cuts. A caller that has work to do between responses, or depends on
 * which response has sent a byte, reads each result of {@link #open} instead. Used by one thread at a time, but any thread may close it.
 */
public final class OriginRange implements OriginStream {
    /** A response with fewer bytes is no progress. */
    private static final int PROGRESS_BYTES_MIN = 16 << 10;

    private final Origin origin;
    private final Source source;
    private final BlobTrace trace;
    private final Retry retry;
    private Opener opener;
    private long offset;
    private long end;
    private OptionalLong size = OptionalLong.empty();
    private boolean needsTls;
    private @Nullable Wait limit;
    private boolean hasAnswered;
    private String event = "";
    private String detail = "";

    private volatile @Nullable Response response;
    private volatile boolean isClosed;

    /** Sends the request for the rest of the range. */
    public interface Opener {
        OriginStream open(ByteRange rest) throws OriginException, IOException, InterruptedException;
    }

    /** The origin has responded without TLS, so its bytes must not be used before they are verified. */
    public static final class NoTls extends IOException {
        private final long sizeBytes;

        private NoTls(OriginStream stream) {
            super(stream.endpoint() + " has responded without TLS");
            sizeBytes = stream.sizeBytes();
        }

        /** The size that the origin reports. */
        public long sizeBytes() {
            return sizeBytes;
        }
    }

    /** @param range may end beyond the blob */
    public OriginRange(Origin origin, Source source, ByteRange range, BlobTrace trace, Timeouts timeouts) {
        this.origin = origin;
        this.source = source;
        this.trace = trace;
        this.retry = new Retry(timeouts);
        this.opener = rest -> origin.openRun(source, trace.digest(), rest);
        this.offset = range.offset();
        this.end = range.end();
    }

    /** The range from an offset to the end of a blob of any size. */
    public static ByteRange toEnd(long offset) {
        return new ByteRange(offset, Long.MAX_VALUE - offset);
    }

    /** Replaces {@link Origin#openRun}. */
    public OriginRange through(Opener other) {
        opener = other;
        return this;
    }

    /** Requires this size of the blob. Otherwise the first response decides it. */
    public OriginRange ofSize(long sizeBytes) {
        size = OptionalLong.of(sizeBytes);
        return this;
    }

    public OriginRange onlyOverTls() {
        needsTls = true;
        return this;
    }

    /**
     * Waits so long for the end of an origin's fault. Otherwise the first failed request ends the read.
     *
     * @param isKnownToAnswer whether a failed connection is worth waiting for even before the first response
     */
    public OriginRange waiting(Wait wait, boolean isKnownToAnswer) {
        limit = wait;
        hasAnswered |= isKnownToAnswer;
        return this;
    }

    /** Adds an entry to the trace for each response. */
    public OriginRange noted(String name, String text) {
        event = name;
        detail = text;
        return this;
    }

    /** The offset in the blob of the next byte. */
    public long offset() {
        return offset;
    }

    public boolean hasMore() {
        return offset < end;
    }

    /**
     * Returns the response that has the next byte, and requests it if necessary. It ends where it is cut.
     *
     * @throws IOException {@link SizeDiffers}, {@link NoTls}, or a failure of the {@link Opener}
     */
    public OriginStream open() throws OriginException, IOException, InterruptedException {
        Response last = response;
        if (last != null && !last.isCut) {
            return last;
        }
        if (last != null) {
            prepareResume(last);
        }
        while (true) {
            try {
                return accept(opener.open(new ByteRange(offset, end - offset)));
            } catch (OriginException e) {
                if (!retry.await(classify(e), Thread::sleep)) {
                    throw e;
                }
            }
        }
    }

    private void prepareResume(Response last) throws OriginException {
        last.close();
        boolean hasAdvanced = offset - last.start >= PROGRESS_BYTES_MIN;
        if (!hasAdvanced) {
            origin.markSuspect(source, trace.digest());
        }
        if (!retry.mayResume(hasAdvanced)) {
            throw new OriginException.Unreachable(
                    last.endpoint() + " has repeatedly closed the connection before it sent much data");
        }
    }

    private Optional<Retry.Temporary> classify(OriginException failure) {
        boolean mayPass = failure instanceof OriginException.Busy
                || failure.retryAfter().isPositive()
                || (hasAnswered && failure.isUnanswered());
        return Optional.ofNullable(mayPass ? limit : null).map(wait -> new Retry.Temporary(wait, failure.retryAfter()));
    }

    private Response accept(OriginStream stream) throws IOException {
        long sizeBytes = size.orElse(stream.sizeBytes());
        if (stream.sizeBytes() != sizeBytes || (needsTls && !stream.authentic())) {
            stream.close();
            throw stream.sizeBytes() == sizeBytes ? new NoTls(stream) : new SizeDiffers(sizeBytes, stream.sizeBytes());
        }
        size = OptionalLong.of(sizeBytes);
        end = Math.min(end, sizeBytes);
        hasAnswered = true;
        Response next = new Response(stream);
        response = next;
        if (isClosed) {
            next.close();
        }
        return next;
    }

    /** @throws IOException if the range cannot be resumed */
    @Override
    public int read(ByteBuffer into) throws IOException {
        while (hasMore()) {
            OriginStream stream = resume();
            try {
                int length = stream.read(into);
                if (length >= 0) {
                    return length;
                }
            } catch (IOException e) {
                // The response has traced its cut.
            }
        }
        return -1;
    }

    private OriginStream resume() throws IOException {
        try {
            if (!isClosed && !Thread.currentThread().isInterrupted()) {
                return open();
            }
        } catch (OriginException e) {
            throw new IOException(e.getMessage(), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        throw new InterruptedIOException("the read from the origin was cancelled");
    }

    private Response latest() {
        return Objects.requireNonNull(response, "the range is not open");
    }

    @Override
    public long sizeBytes() {
        return latest().sizeBytes();
    }

    @Override
    public String mediaType() {
        return latest().mediaType();
    }

    /** True only with {@link #onlyOverTls}, because a later response may come from another endpoint. */
    @Override
    public boolean authentic() {
        return needsTls;
    }

    @Override
    public String endpoint() {
        return latest().endpoint();
    }

    @Override
    public void close() {
        isClosed = true;
        Optional.ofNullable(response).ifPresent(Response::close);
    }

    private final class Response extends ForwardingStream {
        private final long start = offset;
        private final AtomicBoolean isOver = new AtomicBoolean();
        private boolean isCut;

        Response(OriginStream stream) {
            super(stream);
        }

        @Override
        public int read(ByteBuffer into) throws IOException {
            if (!hasMore()) {
                return -1;
            }
            int length;
            try {
                length = stream.read(into.slice(into.position(), (int) Math.min(into.remaining(), end - offset)));
            } catch (IOException e) {
                isCut = true;
                if (!isOver.get()) {
                    trace.fallback(endpoint(), "the download from the origin was interrupted: " + e.getMessage());
                }
                throw e;
            }
            isCut = length < 0;
            if (length > 0) {
                into.position(into.position() + length);
                offset += length;
                trace.received(Meters.Source.ORIGIN, endpoint(), length);
            }
            return length;
        }

        @Override
        public void close() {
            stream.close();
            if (!isOver.getAndSet(true) && !event.isEmpty() && (offset > start || sizeBytes() == 0)) {
                trace.note(event, endpoint(), offset - start, detail);
            }
        }
    }
}
