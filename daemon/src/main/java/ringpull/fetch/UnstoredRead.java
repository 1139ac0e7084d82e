package ringpull.fetch;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.Holders.Holder;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Reason;
import ringpull.core.limits.Hedge;
import ringpull.core.limits.Retry;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.manifest.ContentPart;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.BlobTrace;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.StreamCopy;
import ringpull.transport.TransferException;

/**
 * Reads a range of a blob in order without storing or verifying it: from its holders, then from the origin. When a source fails or
 * is silent, the next one continues at the same offset. Used by one thread at a time.
 */
final class UnstoredRead {
    /** Consecutive origin streams that may end without a byte. */
    private static final int RETRIES_MAX = 3;

    private final BlobRequest request;
    private final Timeouts timeouts;
    private final long sizeBytes;
    private final long start;
    private final long end;
    private final Sources sources;
    private final BlobTrace trace;
    private final Blobs.Sink sink;

    /** The buffer that no read is using. A read that overlaps a silent one allocates another. */
    private final AtomicReference<@Nullable ByteBuffer> idleBuffer = new AtomicReference<>();

    /** Holders that have failed. */
    private final List<Member> failed = new CopyOnWriteArrayList<>();

    private long offset;
    private volatile int originRetries;
    private volatile String failure = "no node in the ring has it";
    private volatile @Nullable OriginException originFailure;

    private sealed interface Answer {}

    private record FromHolder(Member holder, ByteBuffer chunk) implements Answer {}

    private record FromOrigin(OriginStream stream) implements Answer {}

    /** @param bytes ends at the end of a chunk */
    UnstoredRead(
            BlobRequest request,
            long sizeBytes,
            ByteRange bytes,
            Sources sources,
            BlobTrace trace,
            Blobs.Sink sink,
            Timeouts timeouts) {
        this.timeouts = timeouts;
        this.request = request;
        this.sizeBytes = sizeBytes;
        this.start = bytes.offset();
        this.offset = bytes.offset();
        this.end = bytes.end();
        this.sources = sources;
        this.trace = trace;
        this.sink = sink;
    }

    /** @param spared the holders that are read only if the origin fails too, or is silent */
    void run(List<Holder> holders, List<Holder> spared) throws FetchFailed, IOException, InterruptedException {
        List<Member> first = usable(holders);
        List<Member> last = usable(spared);
        Map<String, Long> bytesByHolder = new LinkedHashMap<>();
        try {
            while (offset < end) {
                switch (next(first, last).orElseThrow(this::exhausted)) {
                    case FromHolder(Member holder, ByteBuffer chunk) -> {
                        last.remove(holder);
                        first.remove(holder);
                        first.addFirst(holder);
                        bytesByHolder.merge(holder.name(), (long) chunk.position(), Long::sum);
                        pass(chunk.flip(), Meters.Source.PEER, holder.name());
                        idleBuffer.set(chunk);
                    }
                    case FromOrigin(OriginStream stream) -> readOrigin(stream);
                }
            }
        } finally {
            bytesByHolder.forEach((name, bytes) -> trace.note("peer", name, bytes, "not stored"));
        }
    }

    private FetchFailed exhausted() {
        OriginException cause = originFailure;
        return new FetchFailed(cause == null ? Reason.UNREACHABLE : cause.reason(), failure, cause);
    }

    /** Without a digest the receiver cannot verify what a member sends. */
    private List<Member> usable(List<Holder> holders) {
        return holders.stream()
                .filter(holder ->
                        holder.sizeBytes() == sizeBytes && !request.digest().equals(ContentPart.UNKNOWN_DIGEST))
                .map(Holder::member)
                .collect(Collectors.toCollection(ArrayList::new));
    }

    private Optional<Answer> next(List<Member> first, List<Member> last) throws InterruptedException {
        first.removeAll(failed);
        last.removeAll(failed);
        ByteRange chunk = new ByteRange(offset, Math.min(Chunk.SIZE_BYTES, end - offset));
        List<Hedge.Attempt<Answer, RuntimeException>> attempts = new ArrayList<>();
        first.forEach(holder -> attempts.add(attempt(holder, chunk)));
        if (request.source().isPresent() && originRetries < RETRIES_MAX) {
            attempts.add(() -> openOrigin(chunk.offset()));
        }
        last.forEach(holder -> attempts.add(attempt(holder, chunk)));
        return Hedge.first(
                attempts,
                RuntimeException.class,
                answer -> {
                    if (answer instanceof FromOrigin(OriginStream stream)) {
                        stream.close();
                    }
                },
                timeouts);
    }

    private Hedge.Attempt<Answer, RuntimeException> attempt(Member holder, ByteRange chunk) {
        return Hedge.Attempt.silentIf(() -> sources.transport().isSilent(holder.dataAddress()), () -> {
            ByteBuffer buffer = takeBuffer();
            try {
                sources.download().take(chunk.length(), () -> {});
                sources.transport()
                        .read(holder.dataAddress(), request.digest(), chunk, (_, bytes) -> buffer.put(bytes));
                return Optional.of(new FromHolder(holder, buffer));
            } catch (TransferException e) {
                failed.add(holder);
                failure = holder.name() + ": " + e.getMessage();
                trace.fallback(holder.name(), String.valueOf(e.getMessage()));
                return Optional.empty();
            }
        });
    }

    private ByteBuffer takeBuffer() {
        ByteBuffer idle = idleBuffer.getAndSet(null);
        return idle == null ? ByteBuffer.allocate(Chunk.SIZE_BYTES) : idle.clear();
    }

    private Optional<Answer> openOrigin(long from) throws InterruptedException {
        try {
            OriginStream stream = open(from);
            if (stream.sizeBytes() == sizeBytes) {
                return Optional.of(new FromOrigin(stream));
            }
            stream.close();
            failure = stream.endpoint() + " has " + stream.sizeBytes() + " bytes instead of " + sizeBytes;
        } catch (OriginException e) {
            originFailure = e;
            failure = String.valueOf(e.getMessage());
        }
        originRetries = RETRIES_MAX;
        return Optional.empty();
    }

    private OriginStream open(long from) throws OriginException, InterruptedException {
        if (end < sizeBytes) {
            try {
                return sources.origin()
                        .openRun(request.source().orElseThrow(), request.digest(), new ByteRange(from, end - from));
            } catch (OriginException e) {
                // A request for the rest of the blob is retried, and also works with an origin that ignores ranges.
            }
        }
        boolean hasBegun = from > start;
        return new Retry(timeouts)
                .call(
                        Thread::sleep,
                        () -> request.open(sources.origin(), from),
                        failure -> failure instanceof OriginException e
                                        && (e.retryAfter().isPositive() || (hasBegun && e.isUnanswered()))
                                ? Optional.of(new Retry.Temporary(Wait.ORIGIN_FAULT, e.retryAfter()))
                                : Optional.empty());
    }

    private void readOrigin(OriginStream stream) throws IOException, InterruptedException {
        try (stream) {
            failure = stream.endpoint() + " ended the download early";
            long bytes = StreamCopy.run(stream, offset, Chunk.SIZE_BYTES, new StreamCopy.Sink() {
                @Override
                public boolean wants(long at) {
                    return at < end;
                }

                @Override
                public void write(long at, ByteBuffer step) throws IOException, InterruptedException {
                    pass(step, Meters.Source.ORIGIN, stream.endpoint());
                }

                @Override
                public void broke(long at, IOException e) {
                    failure = stream.endpoint() + ": " + e.getMessage();
                }
            });
            trace.note("origin", stream.endpoint(), bytes, "not stored");
            int retries = originRetries;
            originRetries = bytes > 0 ? 0 : retries + 1;
        }
    }

    private void pass(ByteBuffer buffer, Meters.Source from, String name) throws IOException, InterruptedException {
        int length = buffer.remaining();
        if (length > 0) {
            trace.received(from, name, length);
            offset += length;
            sink.accept(buffer, name, from == Meters.Source.PEER);
        }
    }
}
