package ringpull.cluster.ring;

import java.util.Optional;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/**
 * Keeps members of unsupported releases out of this node's view of the ring, so that no other code has to know them. They would, for
 * example, offer private blobs as public ones. Only the ring thread writes.
 */
final class OldMembers {
    private static final String OLDEST = "0.9.0";

    /** The first release announces no version. */
    private static final Pattern UNSUPPORTED = Pattern.compile("(0\\.[0-8]\\..*)?");

    /** Longer than the interval at which a node contacts its seeds, so that the problem lasts as long as its cause. */
    static final long REMEMBERED_NANOS = 3 * Seeds.REVISIT_NANOS;

    private static final String REMEDY = "update to " + OLDEST + " first, or update all nodes together";

    /** Why an exchange with an old member fails. Both sides show it if the other is their seed. */
    static final String REFUSAL = "one of the two nodes runs a release before " + OLDEST + ": " + REMEDY;

    private final Time time;
    private volatile @Nullable Member last;
    private long seenAtNanos;

    OldMembers(Time time) {
        this.time = time;
    }

    /** Whether a member must be ignored. If so, and it is running, it becomes the subject of {@link #problem}. */
    boolean refuses(Rumor rumor) {
        Member member = rumor.member();
        boolean isOld = UNSUPPORTED.matcher(MemberVersion.of(member)).matches();
        Member known = last;
        if (isOld && rumor.status().counts()) {
            last = member;
            seenAtNanos = time.nowNanos();
        } else if (known != null && known.id().equals(member.id()) && member.epoch() >= known.epoch()) {
            last = null; // it has left, or was updated
        }
        return isOld;
    }

    void tick() {
        if (time.nowNanos() - seenAtNanos > REMEMBERED_NANOS) {
            last = null;
        }
    }

    /** Thread-safe. */
    Optional<Problem> problem() {
        return Optional.ofNullable(last)
                .map(member -> new Problem(
                        ProblemType.OLD_MEMBER,
                        "this node refuses " + member.name() + " and any other node before release " + OLDEST + ": "
                                + REMEDY));
    }
}
