package ringpull.cluster.swarm;

import java.util.List;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;
import ringpull.core.blob.OriginPause;
import ringpull.core.blob.OriginReason;

/** An action that the swarm asks its driver to perform. */
public sealed interface SwarmEffect {
    /** Send a message to a member. A failure is reported as {@link SwarmEvent.Undelivered}. */
    record Send(MemberId to, PullMessage message) implements SwarmEffect {}

    /** An action on one blob's data. */
    sealed interface Work extends SwarmEffect {
        Digest digest();
    }

    /** Marks where the effects of a pull begin. Earlier effects for this blob belong to a previous pull. */
    record Started(Digest digest, long pull) implements Work {}

    /** Reserve space for the blob, whose size is now known, then report {@link SwarmEvent.Opened}. */
    record Open(Digest digest, long sizeBytes) implements Work {}

    /**
     * Read a run from the origin in order, and report {@link SwarmEvent.ChunksReceived} for each chunk, then
     * {@link SwarmEvent.Ended}. If the size is unknown, report {@link SwarmEvent.Sized} first; the run may then extend
     * past the end of the blob.
     */
    record ReadOrigin(Digest digest, long read, ChunkRun run) implements Work {}

    /**
     * Read a run from a neighbour in order, and report the same events as for {@link ReadOrigin}.
     *
     * @param ladder the fingerprint of the ladder that both this node and the neighbour rely on, or 0
     * @param statements the known statements about the run's chunks
     */
    record ReadMember(Digest digest, long read, MemberId from, ChunkRun run, long ladder, List<Statement> statements)
            implements Work {}

    /**
     * Read a run from a holder in order, and report the same events as for {@link ReadOrigin}.
     *
     * @param isForOthers whether other pullers are about to read these chunks from this node
     * @param parts the estimated number of pullers that each read a different part from the holders; 1 for a direct read
     */
    record ReadHolder(Digest digest, long read, MemberId from, ChunkRun run, boolean isForOthers, int parts)
            implements Work {}

    /** Apply {@link Uploads} to this blob from now on, because many neighbours read it. The limit follows the rate. */
    record LimitUploads(Digest digest, int readsAtOnce) implements Work {}

    /** Stop an origin read before chunk {@code end} and treat it as complete. Another member takes over the rest. */
    record Shorten(Digest digest, long read, int end) implements Work {}

    /** Cancel a read. No event follows. */
    record Cancel(Digest digest, long read) implements Work {}

    /** Create a statement for a chunk from the origin, then report {@link SwarmEvent.Attested}. */
    record Attest(Digest digest, int chunk) implements Work {}

    /**
     * Compare a chunk with the ladder or the statement, then report {@link SwarmEvent.Checked}. If there is nothing to
     * compare it with, report {@link SwarmEvent.Unvouched}.
     */
    record Check(Digest digest, int chunk, @Nullable Statement statement) implements Work {}

    /** Verify the whole blob, now that all chunks have been received. */
    record Present(Digest digest) implements Work {}

    /** Time a read of the blob's first bytes from the origin, divided among so many streams, then report {@link SwarmEvent.OriginProbed}. */
    record ProbeOrigin(Digest digest, int bytes, int streams) implements Work {}

    /** Record a pause that another puller has met. It precedes the reads that it may hold back. */
    record OriginPaused(Digest digest, OriginPause pause) implements Work {}

    /** Record, for operators, that a much faster source replaces a holder. */
    record Outpaced(Digest digest, MemberId holder) implements Work {}

    /** Record that the origin replaces the holders. Other downloads should avoid the {@code blamed} ones too. */
    record LeftHolders(Digest digest, List<MemberId> blamed) implements Work {}

    /**
     * Record why the origin is read from now on. Without this effect, the puller has never had a holder.
     *
     * @param holders those to which the reason applies; may be empty
     */
    record WhyOrigin(Digest digest, OriginReason reason, List<MemberId> holders) implements Work {}

    /** Continue the download without the swarm, because no holder is left and no home can help. */
    record Alone(Digest digest, String reason, boolean blamesHome) implements Work {
        public Alone(Digest digest, String reason) {
            this(digest, reason, false);
        }
    }
}
