package ringpull.cluster.swarm;

import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;

/** An action that the swarm asks its driver to perform. */
public sealed interface SwarmEffect {
    /** Send a message to a member. A failure is reported as {@link SwarmEvent.Undelivered}. */
    record Send(MemberId to, PullMessage message) implements SwarmEffect {}

    /** Reserve space for the blob, whose size is now known, then report {@link SwarmEvent.Opened}. */
    record Open(Digest digest, long sizeBytes) implements SwarmEffect {}

    /**
     * Read a run from the origin in order, and report {@link SwarmEvent.Landed} for each chunk, then
     * {@link SwarmEvent.Ended}. If the size is unknown, report {@link SwarmEvent.Sized} first; the run may then extend
     * past the end of the blob.
     */
    record ReadOrigin(Digest digest, long read, ChunkRun run) implements SwarmEffect {}

    /** Read a run from a neighbour in order, and report the same events as for {@link ReadOrigin}. */
    record ReadMember(Digest digest, long read, MemberId from, ChunkRun run) implements SwarmEffect {}

    /** Stop an origin read before chunk {@code end} and treat it as complete. Another member takes over the rest. */
    record Shorten(Digest digest, long read, int end) implements SwarmEffect {}

    /** Cancel a read. No event follows. */
    record Cancel(Digest digest, long read) implements SwarmEffect {}

    /** Create a statement for a chunk from the origin, then report {@link SwarmEvent.Attested}. */
    record Attest(Digest digest, int chunk) implements SwarmEffect {}

    /**
     * Compare a chunk with the statement, then report {@link SwarmEvent.Checked}. If the statement is null, there is
     * nothing to compare, and {@link SwarmEvent.Unvouched} may follow.
     */
    record Check(Digest digest, int chunk, @Nullable Statement statement) implements SwarmEffect {}

    /** Verify the whole blob, now that all chunks have been received. */
    record Present(Digest digest) implements SwarmEffect {}

    /** Continue the download without the swarm, because no home responds or the origin refuses the blob. */
    record Alone(Digest digest, String reason) implements SwarmEffect {}
}
