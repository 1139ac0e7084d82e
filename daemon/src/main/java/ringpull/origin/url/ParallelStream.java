package ringpull.origin.url;

import java.io.EOFException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Objects;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.ByteRange;
import ringpull.origin.ForwardingStream;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.StreamThreads;

/**
 * Reads a file sequentially, and downloads the following ranges in parallel on separate connections. Object stores
 * limit each connection to far less than a node's bandwidth. Any thread may close it.
 */
final class ParallelStream extends ForwardingStream {
    static final int RANGE_BYTES = 8 << 20;

    private static final int AHEAD_MAX = 4;

    private final Ranges ranges;
    private final Semaphore memory;
    private final Deque<Range> ahead = new ArrayDeque<>();
    private long askedEnd;
    private boolean closed;

    /** Opens a range of the file. */
    interface Ranges {
        OriginStream open(ByteRange range) throws OriginException, InterruptedException;
    }

    /** Guarded by the stream, except for the bytes from {@code filled} on, which belong to the downloading thread. */
    private static final class Range {
        final byte[] bytes;
        long offset;
        boolean isOpened;
        int length;
        int filled;
        int taken;

        @Nullable
        Thread thread;

        @Nullable
        Exception failure;

        Range(byte[] bytes) {
            this.bytes = bytes;
        }
    }

    /**
     * @param first the range that starts at the offset
     * @param memory one permit per buffered range. The caller has acquired one, which this stream releases
     */
    ParallelStream(OriginStream first, long offset, Ranges ranges, Semaphore memory) {
        super(first);
        this.ranges = ranges;
        this.memory = memory;
        this.askedEnd = offset;
        ask(_ -> first, new byte[RANGE_BYTES]);
    }

    private synchronized void ask(Ranges from, byte[] bytes) {
        Range range = new Range(bytes);
        range.length = (int) Math.min(RANGE_BYTES, sizeBytes() - askedEnd);
        ByteRange part = new ByteRange(askedEnd, range.length);
        range.offset = askedEnd;
        askedEnd = part.end();
        ahead.add(range);
        range.thread = Thread.ofVirtual().name("url-range").start(() -> download(from, part, range));
    }

    private void download(Ranges from, ByteRange part, Range range) {
        try (OriginStream stream = from.open(part)) {
            if (stream.sizeBytes() != sizeBytes() || (authentic() && !stream.authentic())) {
                throw new IOException(endpoint() + " sent a range of a different file, or sent it without TLS");
            }
            synchronized (this) {
                range.isOpened = true;
            }
            StreamThreads.call(stream, () -> fill(stream, range));
        } catch (OriginException | IOException | InterruptedException | RuntimeException e) {
            synchronized (this) {
                range.failure = e;
                notifyAll();
            }
        }
    }

    private int fill(OriginStream stream, Range range) throws IOException {
        ByteBuffer into = ByteBuffer.wrap(range.bytes, 0, range.length);
        while (into.hasRemaining()) {
            if (stream.read(into) < 0) {
                throw new EOFException(endpoint() + " sent fewer bytes than requested");
            }
            synchronized (this) {
                range.filled = into.position();
                if (range == ahead.peek()) {
                    notifyAll();
                }
            }
        }
        return range.length;
    }

    /** The offset of the first range whose request the server has not accepted yet; -1 if there is none. */
    synchronized long firstUnopened() {
        return ahead.stream()
                .filter(range -> !range.isOpened)
                .map(range -> range.offset)
                .findFirst()
                .orElse(closed || askedEnd == sizeBytes() ? -1 : askedEnd);
    }

    @Override
    public synchronized int read(ByteBuffer into) throws IOException {
        while (!closed && askedEnd < sizeBytes() && ahead.size() < AHEAD_MAX && memory.tryAcquire()) {
            ask(ranges, new byte[RANGE_BYTES]);
        }
        Range range = awaitBytes();
        if (range == null) {
            return -1;
        }
        int length = Math.min(into.remaining(), range.filled - range.taken);
        into.put(range.bytes, range.taken, length);
        range.taken += length;
        if (range.taken == range.length) {
            ahead.remove();
            if (askedEnd < sizeBytes()) {
                ask(ranges, range.bytes);
            } else {
                memory.release();
            }
        }
        return length;
    }

    /** Waits for the next bytes, and returns their range, or null at the end of the file. */
    private @Nullable Range awaitBytes() throws IOException {
        while (!closed) {
            Range range = ahead.peek();
            if (range == null || range.taken < range.filled) {
                return range;
            }
            if (range.failure != null) {
                throw new IOException(range.failure.getMessage(), range.failure);
            }
            try {
                wait();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                break;
            }
        }
        throw new InterruptedIOException("the read was cancelled");
    }

    @Override
    public synchronized void close() {
        closed = true;
        ahead.forEach(range -> Objects.requireNonNull(range.thread).interrupt());
        memory.release(ahead.size());
        ahead.clear();
        notifyAll();
    }
}
