package ringpull.catalog.publish.record;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import ringpull.core.blob.Digest;

/**
 * The last publication of one version of a name.
 *
 * @param stamp microseconds since 1970, or more if an earlier publication was dated later
 * @param publisher the name of a node; empty if it is unknown
 * @param pod {@code NAMESPACE/NAME}; empty unless a Pod has published it
 * @param copies the number that it must keep; 0 if that is unknown
 * @param isPromised whether it was published with that number. For a publication by 0.9.0, the copies are counted later
 * @param holders the names of the nodes that pinned it at first. They are asked before their announcements arrive
 */
public record NameVersion(
        Digest root,
        long stamp,
        String publisher,
        String pod,
        int copies,
        boolean isPromised,
        List<String> holders,
        State state) {
    /** Stamps up to this one only order the versions whose time was not recorded. */
    static final long UNDATED_MAX = NameRecord.VERSIONS_MAX;

    static final Comparator<NameVersion> NEWEST_FIRST = Comparator.comparingLong(NameVersion::stamp)
            .thenComparing(version -> version.root.hex())
            .reversed();

    /** A publication only moves forward through these. */
    public enum State {
        KEPT,
        /** No node pins it for the name. */
        RELEASED,
        /** No node serves it under the name. */
        REMOVED
    }

    public NameVersion {
        holders = state == State.KEPT ? List.copyOf(holders) : List.of();
    }

    public boolean isKept() {
        return state == State.KEPT;
    }

    public boolean isRemoved() {
        return state == State.REMOVED;
    }

    public Optional<Instant> published() {
        return stamp > UNDATED_MAX ? Optional.of(Instant.EPOCH.plus(stamp, ChronoUnit.MICROS)) : Optional.empty();
    }

    NameVersion atLeast(State next) {
        return next.compareTo(state) > 0
                ? new NameVersion(root, stamp, publisher, pod, copies, isPromised, holders, next)
                : this;
    }

    NameVersion at(long otherStamp) {
        return new NameVersion(root, otherStamp, publisher, pod, copies, isPromised, holders, state);
    }

    NameVersion withCopies(int found) {
        return new NameVersion(root, stamp, publisher, pod, found, isPromised, holders, state);
    }

    NameVersion anonymous() {
        return new NameVersion(root, stamp, "", "", copies, isPromised, holders, state);
    }

    /** The later of two publications of a version. If they are the same one, either may lack fields. */
    NameVersion merge(NameVersion other) {
        if (stamp != other.stamp) {
            return stamp > other.stamp ? this : other;
        }
        return new NameVersion(
                        root,
                        stamp,
                        higher(publisher, other.publisher),
                        higher(pod, other.pod),
                        Math.max(copies, other.copies),
                        isPromised || other.isPromised,
                        String.join(" ", holders).compareTo(String.join(" ", other.holders)) > 0
                                ? holders
                                : other.holders,
                        state)
                .atLeast(other.state);
    }

    private static String higher(String one, String other) {
        return one.compareTo(other) > 0 ? one : other;
    }
}
