package ringpull.fetch.chunked;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Source;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.trace.BlobTrace;
import ringpull.fetch.origin.OriginRange;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.StreamThreads;

/** Reads ranges of the new layer from the registry, and measures what they cost. Used by one thread. */
final class RegistryRanges implements AutoCloseable {

    /** The size of the first read, which is the end of the layer. Usually it includes the table of contents. */
    private static final int SAMPLE_BYTES_MAX = 1 << 20;

    /** A range up to this length is not worth a platform thread. */
    private static final int SHORT_BYTES = 256 << 10;

    private static final int SAMPLE_SHARE = 32;
    private static final int TAIL_BYTES_MAX = 8 << 20;

    /** A long download is taken to be this many times faster than the sample, which suffers from TCP's slow start. */
    private static final int SLOW_START_FACTOR = 4;

    private final Origin origin;
    private final Timeouts timeouts;
    private final Source source;
    private final long sizeBytes;
    private final BlobTrace trace;
    private final LongSupplier nanoTime;
    private final Runnable limited;
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private final AtomicInteger requests = new AtomicInteger();
    private final AtomicLong receivedBytes = new AtomicLong();
    private final AtomicLong requestNanos = new AtomicLong(Long.MAX_VALUE);
    private volatile String endpoint = "";

    /** The end of the layer, from the table of contents on or from earlier. */
    private volatile byte[] tail = new byte[0];

    private double sampleBytesPerSecond;

    /** @param limited called if the registry limits requests */
    RegistryRanges(
            Origin origin,
            Source source,
            long sizeBytes,
            BlobTrace trace,
            LongSupplier nanoTime,
            Runnable limited,
            Timeouts timeouts) {
        this.timeouts = timeouts;
        this.limited = limited;
        this.origin = origin;
        this.source = source;
        this.sizeBytes = sizeBytes;
        this.trace = trace;
        this.nanoTime = nanoTime;
    }

    /** Returns where the table of contents is. */
    ByteRange readTail() throws IOException, InterruptedException {
        // The footer comes first, so that the sample does not include a login or a handshake.
        ByteRange table = TableOfContents.locate(read(last(TableOfContents.FOOTER_BYTES)), sizeBytes);
        ByteRange sample = last(Math.min(SAMPLE_BYTES_MAX, sizeBytes / SAMPLE_SHARE));
        long start = nanoTime.getAsLong();
        tail = read(sample);
        sampleBytesPerSecond = tail.length * 1e9 / Math.max(1, nanoTime.getAsLong() - start);
        return table;
    }

    /** Reads the table of contents, and keeps it for the new layer unless the end of the layer is too long. */
    byte[] readTable(ByteRange table) throws IOException, InterruptedException {
        long untilEnd = sizeBytes - table.offset();
        if (untilEnd > tail.length && untilEnd <= TAIL_BYTES_MAX) {
            tail = read(last(untilEnd));
        }
        return read(table);
    }

    private ByteRange last(long bytes) {
        return new ByteRange(sizeBytes - bytes, bytes);
    }

    Plan.Link link() {
        return new Plan.Link(requestNanos.get() / 1e9, SLOW_START_FACTOR * sampleBytesPerSecond);
    }

    /** The time that the whole layer would take at the speed of the sample. */
    double wholeSeconds() {
        return sizeBytes / sampleBytesPerSecond;
    }

    private byte[] read(ByteRange range) throws IOException, InterruptedException {
        return await(begin(range));
    }

    Future<byte[]> begin(ByteRange range) {
        return threads.submit(() -> {
            byte[] bytes = new byte[(int) range.length()];
            ByteBuffer missing = copyFromTail(range, ByteBuffer.wrap(bytes));
            if (missing.hasRemaining()) {
                read(new ByteRange(range.offset(), missing.remaining()), missing);
            }
            return bytes;
        });
    }

    byte[] await(Future<byte[]> range) throws IOException, InterruptedException {
        while (true) {
            long before = receivedBytes.get();
            Optional<byte[]> bytes =
                    Tasks.within(timeouts.of(Wait.REBUILD_STALL), range, e -> new IOException(e.getMessage(), e));
            if (bytes.isPresent()) {
                return bytes.get();
            }
            if (receivedBytes.get() == before) {
                throw new IOException("the registry sent no range for "
                        + timeouts.of(Wait.REBUILD_STALL).toSeconds() + " s");
            }
        }
    }

    /** Copies the part of the range that the tail has, and limits the buffer to the part before it. */
    private ByteBuffer copyFromTail(ByteRange range, ByteBuffer bytes) {
        long tailOffset = sizeBytes - tail.length;
        int missing = Math.clamp(tailOffset - range.offset(), 0, bytes.capacity());
        if (missing < bytes.capacity()) {
            bytes.put(missing, tail, (int) (range.offset() + missing - tailOffset), bytes.capacity() - missing);
        }
        return bytes.limit(missing);
    }

    private void read(ByteRange range, ByteBuffer into) throws OriginException, IOException, InterruptedException {
        try (OriginRange stream = new OriginRange(origin, source, range, trace, timeouts)
                .through(this::request)
                .ofSize(sizeBytes)
                .waiting(Wait.ORIGIN_FAULT_RUNTIME, true)) {
            endpoint = stream.open().endpoint();
            if (range.length() > SHORT_BYTES) {
                StreamThreads.call(stream, () -> receive(stream, into));
            } else {
                receive(stream, into);
            }
        }
    }

    private OriginStream request(ByteRange range) throws OriginException, InterruptedException {
        long start = nanoTime.getAsLong();
        requests.incrementAndGet();
        try {
            OriginStream stream = origin.openRun(source, trace.digest(), range);
            requestNanos.accumulateAndGet(nanoTime.getAsLong() - start, Math::min);
            return stream;
        } catch (OriginException.Busy e) {
            limited.run();
            throw e;
        }
    }

    private ByteBuffer receive(OriginRange stream, ByteBuffer into) throws IOException {
        for (int length = stream.read(into); length >= 0; length = stream.read(into)) {
            receivedBytes.addAndGet(length);
        }
        return into;
    }

    /** Cancels the requests, and adds what was received to the trace. */
    @Override
    public void close() {
        threads.shutdownNow();
        if (receivedBytes.get() > 0) {
            trace.note("origin", endpoint, receivedBytes.get(), "in " + requests + " ranges");
        }
    }
}
