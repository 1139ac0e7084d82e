package ringpull.cluster.swarm;

import java.util.Optional;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;

/** Decides which members and {@link Statement}s the swarm accepts. Implementations may do CPU-intensive work. */
public interface StatementFilter {
    /** Returns whether the swarm accepts a member's chunks and lease requests. */
    boolean accepts(MemberId member);

    /**
     * Validates a statement before the swarm receives it.
     *
     * @param from the member that forwarded the statement
     * @return the statement or an equivalent one; empty if it is rejected
     */
    Optional<Statement> accepted(MemberId from, Digest digest, Statement statement);
}
