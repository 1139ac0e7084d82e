package ringpull.catalog.publish.keep;

import java.util.Map;
import java.util.Set;
import ringpull.catalog.publish.keep.RingPicture.Absence;
import ringpull.catalog.publish.record.NameRecord;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;
import ringpull.v1.NameState.Standing;

/**
 * What one member says about a name.
 *
 * @param isSaved whether the record is on its disk
 * @param pinned the versions that it has pinned, and has whole. Empty unless they were asked for
 * @param borrowed those of them whose pins may end without a change of the record
 * @param sightings the witnesses that it has seen go
 */
public record NameReply(
        Member member,
        NameRecord record,
        boolean isSaved,
        Standing standing,
        Set<Digest> pinned,
        Set<Digest> borrowed,
        Map<MemberId, Absence> sightings) {
    boolean isStaying() {
        return standing == Standing.STAYING;
    }

    boolean isLeaving() {
        return standing == Standing.CORDONED || isDrained();
    }

    boolean isDrained() {
        return standing == Standing.DRAINED;
    }
}
