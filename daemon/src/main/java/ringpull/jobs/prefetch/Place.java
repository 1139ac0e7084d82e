package ringpull.jobs.prefetch;

import java.util.Optional;
import ringpull.core.blob.Digest;

/** This node's place in the ring. For any thread. */
public interface Place {
    /** Why it is in no ring yet; empty: it is, or has none. */
    Optional<String> notJoined();

    /** Whether it is one of the first so many members in the order that all members know for this digest. */
    boolean isAmong(int nodes, Digest digest);
}
