package ringpull.cluster.swarm;

import java.util.List;
import java.util.Optional;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;
import ringpull.core.blob.OriginPause;

/** An input to the swarm state machine. */
public sealed interface SwarmEvent {
    /** A timer tick. Needed while {@link Swarm#busy}, and every {@link Swarm#tickNanos} while {@link Swarm#isUrgent}. */
    record Tick() implements SwarmEvent {}

    /**
     * This node starts to pull a blob.
     *
     * @param pull distinguishes this pull from earlier ones of the same blob
     * @param source {@code registry/repository}, or empty if the blob is available only from members
     * @param sizeBytes size of the blob, or -1 if unknown
     * @param isShared whether to contact the blob's home and other pullers; if not, only the holders are read
     */
    record Start(Digest digest, long pull, String source, long sizeBytes, HolderSet holders, boolean isShared)
            implements SwarmEvent {}

    /** There are more holders, or this node has gained or lost its ladder. */
    record HoldersChanged(Digest digest, HolderSet holders) implements SwarmEvent {}

    /** These members sent wrong chunks, and must no longer be read from in this pull. */
    record Distrusted(Digest digest, List<MemberId> members) implements SwarmEvent {}

    /** A client is waiting for this chunk. */
    record Wanted(Digest digest, int chunk) implements SwarmEvent {}

    /** The blob's file is open for writing. It already contains these unattested runs from before a restart. */
    record Opened(Digest digest, List<ChunkRun> present) implements SwarmEvent {}

    /** This node no longer wants the blob. */
    record Stop(Digest digest) implements SwarmEvent {}

    /** A complete blob was removed from this node's store. */
    record Dropped(Digest digest) implements SwarmEvent {}

    /** The origin reported the blob's size. */
    record Sized(Digest digest, long sizeBytes) implements SwarmEvent {}

    /** The number of origin streams that this pull asks for, or that it must not exceed, has changed. */
    record Streams(Digest digest, StreamDemand demand, int limit) implements SwarmEvent {}

    /**
     * The totals of a download, about twice a second.
     *
     * @param bytes what this node has received
     * @param holderBytes an estimate of what the holders have sent to the whole swarm
     * @param nodeBytes what members have sent to all downloads of this node
     * @param originBytes what this node has read from the origin under leases
     * @param idleNanos the time since a read last advanced
     * @param mayProbe whether the origin is known, and this node's rate limit does not explain a low rate
     * @param isLimited whether this node or a holder has a rate limit
     */
    record Totals(
            Digest digest,
            long bytes,
            long holderBytes,
            long nodeBytes,
            long originBytes,
            long idleNanos,
            boolean mayProbe,
            boolean isLimited)
            implements SwarmEvent {
        /** Returns the larger increase of the two counters. {@code holderBytes} can overestimate, and then stay constant. */
        long progressSince(Totals before) {
            return Math.max(bytes - before.bytes, holderBytes - before.holderBytes);
        }
    }

    /**
     * The result of {@link SwarmEffect.ProbeOrigin}; 0 if the probe has failed.
     *
     * @param peakBytesPerSecond the rate without the wait for the first response
     */
    record OriginProbed(Digest digest, double bytesPerSecond, double peakBytesPerSecond) implements SwarmEvent {}

    /** A read has received data. */
    record Progressed(Digest digest, long read) implements SwarmEvent {}

    /**
     * Whole chunks have been <em>received</em>. A read may report its chunks in any order.
     *
     * @param isChecked whether they matched the ladder or their statements, and may be served. If not, {@link
     *     SwarmEffect.Attest} or {@link SwarmEffect.Check} follows
     */
    record ChunksReceived(Digest digest, long read, ChunkRun run, boolean isChecked) implements SwarmEvent {
        public ChunksReceived(Digest digest, long read, int chunk, boolean isChecked) {
            this(digest, read, new ChunkRun(chunk, chunk + 1), isChecked);
        }
    }

    /** A chunk from the origin is <em>attested</em> by this member's own statement. */
    record Attested(Digest digest, Statement statement) implements SwarmEvent {}

    /** A chunk from a member was compared with the ladder or its statement. */
    record Checked(Digest digest, int chunk, boolean good) implements SwarmEvent {}

    /** A chunk was received, but there is nothing to compare it with, so it is not served. */
    record Unvouched(Digest digest, int chunk) implements SwarmEvent {}

    /** A member was quarantined and must no longer be read from. */
    record Quarantined(MemberId member) implements SwarmEvent {}

    /**
     * A read has ended, successfully or not. All of its {@link ChunksReceived} events precede this one.
     *
     * @param pauseNanos how long this node should leave the source alone
     * @param pause the origin's pause, if other pullers should learn of it
     */
    record Ended(Digest digest, long read, Outcome outcome, long pauseNanos, Optional<OriginPause> pause)
            implements SwarmEvent {
        public Ended(Digest digest, long read, Outcome outcome, long pauseNanos) {
            this(digest, read, outcome, pauseNanos, Optional.empty());
        }
    }

    /** The whole blob has been verified against its digest. */
    record Verified(Digest digest) implements SwarmEvent {}

    record Received(MemberId from, PullMessage message) implements SwarmEvent {}

    /** A message to a member may have been lost. */
    record Undelivered(MemberId to) implements SwarmEvent {}

    /** The ring has declared a member dead. */
    record Down(MemberId member) implements SwarmEvent {}

    /** How a read ended. */
    enum Outcome {
        DONE,
        /** The read was interrupted or could not be started. A retry may succeed. */
        CUT,
        /** The source is overloaded, and may have specified a backoff. */
        BUSY,
        /** The source does not have the data. */
        NOT_HELD,
        /** The origin refuses the blob permanently. */
        REFUSED
    }
}
