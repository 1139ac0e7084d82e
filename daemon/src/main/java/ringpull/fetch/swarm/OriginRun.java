package ringpull.fetch.swarm;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.swarm.StreamDemand;
import ringpull.cluster.swarm.SwarmEvent;
import ringpull.cluster.swarm.SwarmEvent.Outcome;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Source;
import ringpull.core.limits.Retry;
import ringpull.core.limits.StreamLimit;
import ringpull.core.limits.Timeouts;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.BlobTrace;
import ringpull.fetch.origin.SizeDiffers;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.StreamCopy;
import ringpull.store.ChunkBuffers;
import ringpull.store.PartialBlob;
import ringpull.transport.ReadSink;

/** Reads this node's share of a blob from the origin, on behalf of the whole swarm. Thread-safe. */
final class OriginRun {

    private final Source repository;
    private final Optional<PullPlan.Handover> handover;
    private final Origin origin;
    private final StreamLimit.Share streams;
    private final Arrival arrival;
    private final ArrivingChunks chunks;
    private final PullEvents events;
    private final ExecutorService threads;
    private final BlobTrace trace;
    private final Retry retry;
    private final AtomicLong bytes = new AtomicLong();

    /**
     * Streams that were interrupted within a chunk, by chunk index. The next read of that chunk resumes at the same
     * byte.
     */
    private final Map<Integer, Broken> broken = new ConcurrentHashMap<>();

    /** Set once the origin has responded to a range request with the whole blob. */
    private volatile @Nullable WholeRead whole;

    private volatile OriginException.@Nullable Denied denial;
    private volatile boolean ended;
    private SwarmEvent.@Nullable Streams reported;

    private record Broken(ChunkWriter writer, boolean authentic) {}

    OriginRun(
            Source repository,
            Optional<PullPlan.Handover> handover,
            Origin origin,
            Arrival arrival,
            ArrivingChunks chunks,
            PullEvents events,
            ExecutorService threads,
            BlobTrace trace,
            Timeouts timeouts) {
        this.retry = new Retry(timeouts);
        this.repository = repository;
        this.handover = handover;
        this.origin = origin;
        this.streams = handover.map(PullPlan.Handover::streams).orElseGet(origin::streams);
        this.arrival = arrival;
        this.chunks = chunks;
        this.events = events;
        this.threads = threads;
        this.trace = trace;
    }

    /** The number of bytes received so far. */
    long bytes() {
        return bytes.get();
    }

    /** The origin's refusal of this node, if that was its last answer. */
    Optional<OriginException> denial() {
        return Optional.ofNullable(denial);
    }

    SwarmRead.Ended read(SwarmRead read) throws IOException, InterruptedException {

        SwarmRead.Ended result = isPresentAlready(read) ? SwarmRead.Ended.of(Outcome.DONE) : readRun(read);
        if ((result.outcome() == Outcome.BUSY || result.outcome() == Outcome.CUT) && !read.isCancelled()) {
            streams.backOff();
            reportStreams();
        }
        return result;
    }

    /** After a handover, the first lease is granted before the swarm knows which chunks the file has. */
    private boolean isPresentAlready(SwarmRead read) throws IOException, InterruptedException {
        if (handover.isEmpty()) {
            return false;
        }
        if (!chunks.isOpen()) {
            reportStreams();
            events.post(new SwarmEvent.Sized(trace.digest(), handover.get().sizeBytes()));
        }
        return chunks.partial().has(read.run().first());
    }

    /** Tells the swarm how many streams this download may use, if that has changed. */
    private synchronized void reportStreams() throws InterruptedException {
        StreamLimit.Allowance allowed = streams.allowance();
        long nanosPerChunk =
                allowed.streamRate() == 0 ? 0 : TimeUnit.SECONDS.toNanos(Chunk.SIZE_BYTES) / allowed.streamRate();
        SwarmEvent.Streams now = new SwarmEvent.Streams(
                trace.digest(),
                new StreamDemand(allowed.wanted(), nanosPerChunk),
                handover.isPresent() ? allowed.wanted() : allowed.limit());
        if (whole == null && !now.equals(reported)) {
            reported = now;
            events.post(now);
        }
    }

    private SwarmRead.Ended readRun(SwarmRead read) throws IOException, InterruptedException {
        WholeRead all = whole;
        if (all != null && !all.isBroken()) {
            return all.follow(read);
        }
        Optional<Broken> begun =
                Optional.ofNullable(broken.remove(read.run().first())).filter(half -> half.writer.mayGoOn());
        long offset =
                begun.map(half -> half.writer.offset()).orElse((long) read.run().first() * Chunk.SIZE_BYTES);
        long end = (long) read.run().end() * Chunk.SIZE_BYTES;
        if (chunks.isOpen()) {
            end = Math.min(end, chunks.partial().sizeBytes());
            if (offset >= end) {
                return SwarmRead.Ended.of(Outcome.DONE); // the blob is smaller than assumed
            }
        }
        try {
            OriginStream stream = origin.openRun(repository, trace.digest(), new ByteRange(offset, end - offset));
            retry.reset();
            denial = null;
            if (offset == 0 && stream.goOn()) {
                return downloadAll(stream, new WholeRead(read, stream.sizeBytes(), events))
                        .follow(read);
            }
            try (stream) {
                read.stopBy(stream::close);
                return download(read, stream, begun, null);
            }
        } catch (OriginException e) {
            trace.fallback("origin", String.valueOf(e.getMessage()));
            return ended(e);
        }
    }

    private WholeRead downloadAll(OriginStream stream, WholeRead all) {
        whole = all; // set before the swarm learns the size and requests more reads
        trace.fallback(stream.endpoint(), "it ignores range requests: downloading the whole blob for all nodes");
        all.start(threads, stream::close, reading -> {
            try (stream) {
                download(reading, stream, Optional.empty(), all);
            }
        });
        if (ended) {
            all.cancel();
        }
        return all;
    }

    /** Cancels any read of the whole blob, because the swarm needs no more of it. */
    void end() {
        ended = true;
        WholeRead all = whole;
        if (all != null) {
            all.cancel();
        }
    }

    /** @param all non-null if the stream continues past the run, to the end of the blob */
    private SwarmRead.Ended download(
            SwarmRead read, OriginStream stream, Optional<Broken> begun, @Nullable WholeRead all)
            throws IOException, InterruptedException {
        try (StreamLimit.Stream measured = streams.open(stream.endpoint(), stream.streamsMax())) {
            reportStreams();
            arrival.mediaType(stream.mediaType());
            events.post(new SwarmEvent.Sized(trace.digest(), stream.sizeBytes()));
            PartialBlob partial = chunks.partial();
            if (stream.sizeBytes() != partial.sizeBytes()) {
                throw new SizeDiffers(partial.sizeBytes(), stream.sizeBytes());
            }
            arrival.confirmSize();
            Sink sink = new Sink(read, stream, measured, partial, begun, all);
            partial.bypassPageCache(false);
            try {
                StreamCopy.run(stream, sink.from, StreamCopy.STEP_BYTES, sink);
            } finally {
                sink.behind.finish();
            }
            return SwarmRead.Ended.of(sink.outcome);
        }
    }

    /** Writes one stream, and reports completed chunks under the id of the current read, which may have resumed an earlier one. */
    private final class Sink implements StreamCopy.Sink, ChunkWriter.Written {
        private final SwarmRead read;
        private final OriginStream stream;
        private final StreamLimit.Stream measured;
        private final @Nullable WholeRead all;

        /** Whether the earlier stream that started the first chunk, if any, was authenticated. */
        private final boolean firstHalfAuthentic;

        private final ChunkWriter writer;
        private final WriteBehind behind;
        private final ReadSink destination;
        private final long from;
        private Outcome outcome = Outcome.DONE;

        Sink(
                SwarmRead read,
                OriginStream stream,
                StreamLimit.Stream measured,
                PartialBlob partial,
                Optional<Broken> begun,
                @Nullable WholeRead all) {
            this.read = read;
            this.stream = stream;
            this.measured = measured;
            this.all = all;
            firstHalfAuthentic = begun.map(Broken::authentic).orElse(true);
            // Only statements need the hash of each chunk, and a node without other members makes none.
            ChunkWriter.Plain plain =
                    handover.isPresent() && !handover.get().hasOthers().getAsBoolean()
                            ? ChunkWriter.Plain.NEVER
                            : ChunkWriter.Plain.ALWAYS;
            writer = begun.isPresent()
                    ? begun.get().writer
                    : new ChunkWriter(chunks, partial, read.run().first(), plain, this);
            writer.notifyOnWrite(this);
            writer.stopWith(read);
            from = writer.offset();
            long end = Math.min((long) read.run().end() * Chunk.SIZE_BYTES, partial.sizeBytes());
            behind = new WriteBehind(writer, new ByteRange(from, Math.max(0, end - from)), partial.buffers());
            // Streams are many and may be slow, so they leave half of the buffers to the reads from members.
            boolean isGathered = all == null
                    && plain == ChunkWriter.Plain.ALWAYS
                    && partial.sizeBytes() >= ChunkBuffers.BLOB_BYTES_MIN
                    && partial.buffers().hasPlenty();
            destination = isGathered ? behind : writer;
        }

        /** The swarm may shorten the run during the copy. */
        @Override
        public boolean wants(long offset) {
            return !read.isCancelled() && (all != null || offset / Chunk.SIZE_BYTES < read.end());
        }

        @Override
        public void write(long offset, ByteBuffer step) throws IOException, InterruptedException {
            int length = step.remaining();
            bytes.addAndGet(length);
            trace.received(Meters.Source.ORIGIN, stream.endpoint(), length);
            destination.write(offset, step);
            measured.received(length);
            reportStreams();
            if (all != null) {
                all.reached(writer.offset());
            }
            read.moved();
        }

        @Override
        public void broke(long offset, IOException failure) throws IOException {
            behind.flush();
            if (offset == from) {
                origin.markSuspect(repository, trace.digest());
            }
            if (offset % Chunk.SIZE_BYTES != 0) {
                broken.put(writer.chunk(), new Broken(writer, isAuthentic(writer.chunk())));
            }
            outcome = Outcome.CUT;
        }

        private boolean isAuthentic(int chunk) {
            return stream.authentic()
                    && (firstHalfAuthentic || chunk != read.run().first());
        }

        @Override
        public void written(ChunkClaim claim, ChunkClaim.Hashes hashes) throws IOException {
            if (chunks.received(
                    claim, hashes, new ChunkClaim.OriginSource(stream.endpoint(), isAuthentic(claim.chunk())))) {
                events.received(read.id(), claim.chunk(), false);
            }
        }
    }

    /** The lease is returned, so that a puller with other credentials or a working network can take it. */
    private SwarmRead.Ended ended(OriginException e) {
        boolean isPaused = e instanceof OriginException.Busy || e.retryAfter().isPositive();
        if (!isPaused && !(e instanceof OriginException.Unreachable lost && !lost.isUntrusted())) {
            denial = e instanceof OriginException.Denied refusal ? refusal : null;
            return SwarmRead.Ended.of(Outcome.REFUSED);
        }
        arrival.originFailed(e);
        if (!isPaused) {
            return new SwarmRead.Ended(Outcome.CUT, retry.unanswered().toNanos());
        }
        events.moved(); // the swarm has not stalled
        return new SwarmRead.Ended(Outcome.BUSY, retry.failed(e.retryAfter()).toNanos(), e.sharedPause());
    }
}
