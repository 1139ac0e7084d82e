package ringpull.fetch.swarm;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.swarm.Statement;
import ringpull.cluster.swarm.SwarmEffect;
import ringpull.cluster.swarm.SwarmEvent;
import ringpull.cluster.swarm.SwarmEvent.Outcome;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.limits.Tasks;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.BlobTrace;
import ringpull.store.ChunkBuffers;
import ringpull.store.PartialBlob;
import ringpull.transport.ReadSink;
import ringpull.transport.TransferException;

/** Reads runs of chunks from holders and neighbours. Thread-safe. */
final class MemberRun {
    private static final long BUSY_NANOS = TimeUnit.MILLISECONDS.toNanos(30);

    private final SwarmEngine engine;
    private final ArrivingChunks chunks;
    private final ChunkCheck check;
    private final PullEvents events;
    private final BlobTrace trace;
    private final Set<MemberId> used = ConcurrentHashMap.newKeySet();

    private final LongAdder holderBytes = new LongAdder();
    private final StoreWait storeWait = new StoreWait(System.nanoTime());
    private volatile boolean wasCut;

    MemberRun(SwarmEngine engine, ArrivingChunks chunks, ChunkCheck check, PullEvents events, BlobTrace trace) {
        this.engine = engine;
        this.chunks = chunks;
        this.check = check;
        this.events = events;
        this.trace = trace;
    }

    /** The members that delivered any bytes. */
    Set<MemberId> used() {
        return Set.copyOf(used);
    }

    boolean hasDelivered(MemberId member) {
        return used.contains(member);
    }

    /** Whether a read has failed because a member was unreachable. */
    boolean wasCut() {
        return wasCut;
    }

    /** Whether this node's disk or CPUs limit the rate, and not the members. */
    boolean waitsForStore() {
        return storeWait.isBottleneck(System.nanoTime());
    }

    /** The estimated number of bytes that the holders have sent to the whole swarm. */
    long holderBytes() {
        return holderBytes.sum();
    }

    SwarmRead.Ended fromNeighbour(SwarmRead read, MemberId from, List<Statement> statements)
            throws IOException, InterruptedException {
        Optional<Member> member = engine.client().member(from);
        try {
            return member.isEmpty()
                    ? SwarmRead.Ended.of(Outcome.CUT)
                    : read(read, new ChunkClaim.Sender(member.get(), false), statements, 0, true);
        } catch (TransferException e) {
            return ended(e);
        }
    }

    SwarmRead.Ended fromHolder(SwarmRead read, SwarmEffect.ReadHolder effect, Member holder)
            throws IOException, InterruptedException {
        try {
            return read(read, new ChunkClaim.Sender(holder, true), List.of(), effect.parts(), effect.isForOthers());
        } catch (TransferException e) {
            SwarmRead.Ended ended = ended(e);
            if (ended.outcome() == Outcome.NOT_HELD) {
                engine.ring().disown(holder.id(), trace.digest());
            }
            if (ended.outcome() != Outcome.BUSY) {
                trace.fallback(holder.name(), String.valueOf(e.getMessage()));
            }
            return ended;
        }
    }

    /**
     * @param parts how many times each byte counts in {@link #holderBytes}
     * @param isForOthers whether other pullers may be waiting for these chunks
     */
    private SwarmRead.Ended read(
            SwarmRead read, ChunkClaim.Sender from, List<Statement> statements, int parts, boolean isForOthers)
            throws TransferException, IOException, InterruptedException {
        PartialBlob partial = chunks.partial();
        long offset = (long) read.run().first() * Chunk.SIZE_BYTES;
        long end = Math.min((long) read.run().end() * Chunk.SIZE_BYTES, partial.sizeBytes());
        ChunkWriter.Plain plain = from.isHolder()
                ? ChunkWriter.Plain.NEVER
                : statements.isEmpty() ? ChunkWriter.Plain.WITHOUT_LADDER : ChunkWriter.Plain.ALWAYS;
        ChunkWriter writer = new ChunkWriter(chunks, partial, read.run().first(), plain, (claim, hashes) -> {
            if (claim.chunk() + 1 == read.run().end()) {
                read.delivered();
            }
            if (chunks.received(claim, hashes, from)) {
                events.received(read.id(), claim.chunk(), check.accept(claim, partial, statements));
            }
        });
        writer.stopWith(read);
        engine.download().take(end - offset, () -> events.post(new SwarmEvent.Progressed(partial.digest(), read.id())));
        ByteRange range = new ByteRange(offset, end - offset);
        IntConsumer count = bytes -> {
            used.add(from.member().id());
            holderBytes.add((long) parts * bytes);
            engine.pulls().memberBytes().add(bytes);
            trace.received(Meters.Source.PEER, from.member().name(), bytes);
        };
        WriteBehind behind = new WriteBehind(writer, range, partial.buffers());
        ReadSink sink = partial.sizeBytes() < ChunkBuffers.BLOB_BYTES_MIN ? writer : behind;
        ReadSink.Priority priority = partial.sizeBytes() <= ReadSink.SMALL_BLOB_BYTES
                ? ReadSink.Priority.HIGH
                : isForOthers ? ReadSink.Priority.NORMAL : ReadSink.Priority.LOW;
        try {
            engine.transport()
                    .read(
                            from.member().dataAddress(),
                            partial.digest(),
                            range,
                            new Reported(sink, priority, count, read, storeWait));
        } finally {
            long fromNanos = System.nanoTime();
            behind.finish();
            storeWait.add(fromNanos, System.nanoTime());
        }
        return SwarmRead.Ended.of(Outcome.DONE);
    }

    /** Counts bytes before they are written, since their chunk may end the download, and reports the progress of their read. */
    private record Reported(ReadSink sink, Priority priority, IntConsumer count, SwarmRead read, StoreWait storeWait)
            implements ReadSink {
        @Override
        public @Nullable ByteBuffer space() throws IOException {
            long fromNanos = System.nanoTime();
            ByteBuffer space = sink.space();
            storeWait.add(fromNanos, System.nanoTime());
            return space;
        }

        @Override
        public void write(long offset, ByteBuffer bytes) throws IOException {
            count.accept(bytes.remaining());
            long fromNanos = System.nanoTime();
            sink.write(offset, bytes);
            storeWait.add(fromNanos, System.nanoTime());
            read.moved();
        }
    }

    private SwarmRead.Ended ended(TransferException failure) throws IOException {
        if (failure instanceof TransferException.Unreachable) {
            wasCut = true;
        }
        return switch (failure) {
            case TransferException.Busy _ -> new SwarmRead.Ended(Outcome.BUSY, BUSY_NANOS);
            case TransferException.NotHeld _ -> SwarmRead.Ended.of(Outcome.NOT_HELD);
            case TransferException.Unreachable _ -> SwarmRead.Ended.of(Outcome.CUT);
            case TransferException.SinkFailed e ->
                throw Tasks.asIOException(Objects.requireNonNullElse(e.getCause(), e));
        };
    }
}
