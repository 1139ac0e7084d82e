package ringpull.cluster.ring.wire;

import ringpull.v1.AdmitReply;

/** Grants members access to this node's plain-text data port. Thread-safe. */
@FunctionalInterface
public interface Admitter {
    /**
     * Creates a session for a member.
     *
     * @param member the member id from its certificate
     */
    AdmitReply admit(String member);
}
