package ringpull.fetch.unstored;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.Holders.Holder;
import ringpull.cluster.ring.Member;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Reason;
import ringpull.core.limits.Hedge;
import ringpull.core.limits.Timeouts;
import ringpull.core.manifest.ContentPart;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.BlobTrace;
import ringpull.fetch.Blobs;
import ringpull.fetch.FetchFailed;
import ringpull.fetch.Sources;
import ringpull.fetch.origin.OriginRange;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.StreamCopy;
import ringpull.transport.TransferException;

/**
 * Reads a range of a blob in order without storing or verifying it: from its holders, then from the origin. When a source fails or
 * is silent, the next one continues at the same offset. Used by one thread at a time.
 */
final class UnstoredRead {
    private final Timeouts timeouts;
    private final long sizeBytes;
    private final long end;
    private final Sources sources;
    private final BlobTrace trace;
    private final Blobs.Sink sink;

    /** The buffer that no read is using. A read that overlaps a silent one allocates another. */
    private final AtomicReference<@Nullable ByteBuffer> idleBuffer = new AtomicReference<>();

    /** Holders that have failed. */
    private final List<Member> failed = new CopyOnWriteArrayList<>();

    private long offset;

    /** Prepares the read of a range from the origin; null if there is none, or it has failed. */
    private volatile @Nullable Function<ByteRange, OriginRange> origin;

    private volatile FetchFailed failure = new FetchFailed(Reason.UNREACHABLE, "no node in the ring has it");

    private sealed interface Answer {}

    private record FromHolder(Member holder, ByteBuffer chunk) implements Answer {}

    private record FromOrigin(OriginRange range, OriginStream response) implements Answer {}

    UnstoredRead(
            @Nullable Function<ByteRange, OriginRange> origin,
            long sizeBytes,
            ByteRange bytes,
            Sources sources,
            BlobTrace trace,
            Blobs.Sink sink,
            Timeouts timeouts) {
        this.timeouts = timeouts;
        this.origin = origin;
        this.sizeBytes = sizeBytes;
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
                switch (next(first, last).orElseThrow(() -> failure)) {
                    case FromHolder(Member holder, ByteBuffer chunk) -> {
                        last.remove(holder);
                        first.remove(holder);
                        first.addFirst(holder);
                        bytesByHolder.merge(holder.name(), (long) chunk.position(), Long::sum);
                        trace.received(Meters.Source.PEER, holder.name(), chunk.position());
                        pass(chunk.flip(), holder.name(), true);
                        idleBuffer.set(chunk);
                    }
                    case FromOrigin opened -> readOrigin(opened, !first.isEmpty() || !last.isEmpty());
                }
            }
        } finally {
            bytesByHolder.forEach((name, bytes) -> trace.note("peer", name, bytes, "not stored"));
        }
    }

    /** Without a digest the receiver cannot verify what a member sends. */
    private List<Member> usable(List<Holder> holders) {
        return holders.stream()
                .filter(holder ->
                        holder.sizeBytes() == sizeBytes && !trace.digest().equals(ContentPart.UNKNOWN_DIGEST))
                .map(Holder::member)
                .collect(Collectors.toCollection(ArrayList::new));
    }

    private Optional<Answer> next(List<Member> first, List<Member> last) throws InterruptedException {
        first.removeAll(failed);
        last.removeAll(failed);
        ByteRange chunk = new ByteRange(offset, Math.min(Chunk.SIZE_BYTES, end - offset));
        List<Hedge.Attempt<Answer, RuntimeException>> attempts = new ArrayList<>();
        first.forEach(holder -> attempts.add(attempt(holder, chunk)));
        Function<ByteRange, OriginRange> prepare = origin;
        if (prepare != null) {
            OriginRange rest =
                    prepare.apply(new ByteRange(offset, end - offset)).ofSize(sizeBytes);
            attempts.add(() -> open(rest).map(response -> new FromOrigin(rest, response)));
        }
        last.forEach(holder -> attempts.add(attempt(holder, chunk)));
        return Hedge.first(
                attempts,
                RuntimeException.class,
                answer -> {
                    if (answer instanceof FromOrigin unused) {
                        unused.range.close();
                    }
                },
                timeouts);
    }

    private Hedge.Attempt<Answer, RuntimeException> attempt(Member holder, ByteRange chunk) {
        return Hedge.Attempt.silentIf(() -> sources.transport().isSilent(holder.dataAddress()), () -> {
            ByteBuffer buffer = takeBuffer();
            try {
                sources.download().take(chunk.length(), () -> {});
                sources.transport().read(holder.dataAddress(), trace.digest(), chunk, (_, bytes) -> buffer.put(bytes));
                return Optional.of(new FromHolder(holder, buffer));
            } catch (TransferException e) {
                failed.add(holder);
                failure = new FetchFailed(failure.reason(), holder.name() + ": " + e.getMessage());
                trace.fallback(holder.name(), String.valueOf(e.getMessage()));
                return Optional.empty();
            }
        });
    }

    private ByteBuffer takeBuffer() {
        ByteBuffer idle = idleBuffer.getAndSet(null);
        return idle == null ? ByteBuffer.allocate(Chunk.SIZE_BYTES) : idle.clear();
    }

    private Optional<OriginStream> open(OriginRange range) throws InterruptedException {
        try {
            return Optional.of(range.open());
        } catch (OriginException | IOException e) {
            origin = null;
            Reason reason = e instanceof OriginException known ? known.reason() : Reason.UNREACHABLE;
            failure = new FetchFailed(reason, String.valueOf(e.getMessage()), e);
            return Optional.empty();
        }
    }

    /** @param hasHolders whether they are asked again after a cut, because the origin may then be silent */
    private void readOrigin(FromOrigin opened, boolean hasHolders) throws IOException, InterruptedException {
        long from = offset;
        try (OriginRange range = opened.range) {
            Optional<OriginStream> response = Optional.of(opened.response);
            while (response.isPresent()) {
                StreamCopy.run(
                        response.get(),
                        offset,
                        StreamCopy.STEP_BYTES,
                        (_, step) -> pass(step, range.endpoint(), false));
                response = range.hasMore() && !(hasHolders && offset > from) ? open(range) : Optional.empty();
            }
        }
    }

    private void pass(ByteBuffer bytes, String source, boolean isPeer) throws IOException, InterruptedException {
        offset += bytes.remaining();
        sink.accept(bytes, source, isPeer);
    }
}
