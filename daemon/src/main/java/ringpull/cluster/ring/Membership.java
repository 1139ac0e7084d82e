package ringpull.cluster.ring;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import ringpull.core.text.ProblemType;

/** This node's view of the ring's members, served from local memory. */
public interface Membership {

    /** How long a member that has died or left is remembered. */
    Duration ABSENT_REMEMBERED = Duration.ofDays(1);

    Member self();

    /** Returns all known members, including this node and, for a while, those that died or left. */
    List<MemberState> members();

    /** Whether the member has finished a drain, so that nobody expects it back once it is absent. */
    default boolean hasRetired(Member member) {
        return false;
    }

    /**
     * Has another member connect to this node's ports. Unlike the other methods, this one blocks, for some seconds.
     *
     * @return what has failed, or an empty string; nothing if no member made the check
     */
    default Optional<String> checkPorts() throws InterruptedException {
        return Optional.empty();
    }

    /**
     * A member as this node sees it.
     *
     * @param problemType applies only if there is a problem
     * @param problem one sentence that describes what is failing, with address and port; empty if nothing is
     * @param blobs the number of entries that the member has announced, including its markers
     * @param lastHeard the time since the last message from or update about the member
     * @param eligible whether the {@link Rendezvous} order includes the member
     * @param health the local health that the member last reported, from 0 (healthy) to 8 (very slow)
     * @param accusers for a suspect, the first few members that failed to reach it
     */
    record MemberState(
            Member member,
            Status status,
            ProblemType problemType,
            String problem,
            int blobs,
            Duration lastHeard,
            boolean eligible,
            int health,
            List<Member> accusers) {
        public MemberState {
            accusers = List.copyOf(accusers);
        }

        /** Creates the state of a healthy member that has no accusers, and is eligible if it is live. */
        public MemberState(Member member, Status status, String problem, int blobs, Duration lastHeard) {
            this(member, status, ProblemType.OTHER, problem, blobs, lastHeard, status.counts(), 0, List.of());
        }
    }

    /** A member's status. Alive and suspect members are live: they "count" as part of the ring. */
    enum Status {
        ALIVE,
        SUSPECT,
        DEAD,
        LEFT;

        public boolean counts() {
            return this == ALIVE || this == SUSPECT;
        }
    }
}
