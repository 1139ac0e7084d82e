package ringpull.jobs.prefetch;

import java.util.Optional;
import ringpull.core.blob.Digest;

/** This node's place in the ring. Thread-safe. */
public interface Place {
    /** Why this node has not joined its ring yet; empty if it has, or if no ring is configured. */
    Optional<String> notJoined();

    /** Whether this node is among the first {@code nodes} members in the digest's rendezvous order. */
    boolean isAmong(int nodes, Digest digest);
}
