package ringpull.fetch.swarm;

import java.io.IOException;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.swarm.SwarmEvent;
import ringpull.cluster.swarm.SwarmEvent.Outcome;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Chunk;
import ringpull.core.limits.RateLimiter;
import ringpull.core.metrics.Meters;
import ringpull.core.trace.BlobTrace;
import ringpull.store.PartialBlob;
import ringpull.transport.TransferException;
import ringpull.transport.Transport;

/** Reads runs of chunks from members that are downloading the same blob. Thread-safe. */
final class MemberRun {
    private static final long BUSY_NANOS = TimeUnit.MILLISECONDS.toNanos(30);

    private final SwarmClient swarmClient;
    private final Transport transport;
    private final RateLimiter download;
    private final ArrivingChunks chunks;
    private final PullEvents events;
    private final BlobTrace trace;
    private final Set<MemberId> used = ConcurrentHashMap.newKeySet();

    /** @param download the rate limit for downloads from members */
    MemberRun(
            SwarmClient swarmClient,
            Transport transport,
            RateLimiter download,
            ArrivingChunks chunks,
            PullEvents events,
            BlobTrace trace) {
        this.swarmClient = swarmClient;
        this.transport = transport;
        this.download = download;
        this.chunks = chunks;
        this.events = events;
        this.trace = trace;
    }

    /** The members that delivered any bytes. */
    Set<MemberId> used() {
        return Set.copyOf(used);
    }

    SwarmRead.Ended read(SwarmRead read, MemberId from) throws IOException, InterruptedException {
        Optional<Member> member = swarmClient.member(from);
        if (member.isEmpty()) {
            return SwarmRead.Ended.of(Outcome.CUT);
        }
        PartialBlob partial = chunks.partial();
        long offset = (long) read.run().first() * Chunk.SIZE_BYTES;
        long end = Math.min((long) read.run().end() * Chunk.SIZE_BYTES, partial.sizeBytes());
        ChunkWriter writer = new ChunkWriter(chunks, partial, read.run().first(), (claim, hash) -> {
            if (chunks.landed(claim, hash, member.get())) {
                events.landed(read.id(), claim.chunk());
            }
        });
        download.take(end - offset, () -> events.tell(new SwarmEvent.Progressed(partial.digest(), read.id())));
        try {
            transport.read(
                    member.get().dataAddress(), partial.digest(), new ByteRange(offset, end - offset), (at, bytes) -> {
                        writer.write(at, bytes);
                        read.moved();
                    });
            return SwarmRead.Ended.of(Outcome.DONE);
        } catch (TransferException e) {
            return ended(e);
        } finally {
            long bytes = writer.offset() - offset;
            if (bytes > 0) {
                used.add(from);
                trace.received(Meters.Source.PEER, bytes);
            }
        }
    }

    private static SwarmRead.Ended ended(TransferException failure) throws IOException {
        return switch (failure) {
            case TransferException.Busy _ -> new SwarmRead.Ended(Outcome.BUSY, BUSY_NANOS);
            case TransferException.NotHeld _ -> SwarmRead.Ended.of(Outcome.NOT_HELD);
            case TransferException.Unreachable _ -> SwarmRead.Ended.of(Outcome.CUT);
            case TransferException.LandingFailed e ->
                throw e.getCause() instanceof IOException io ? io : new IOException(e);
        };
    }
}
