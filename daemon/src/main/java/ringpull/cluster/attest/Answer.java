package ringpull.cluster.attest;

import java.time.Duration;
import ringpull.core.blob.Digest;
import ringpull.core.blob.OriginVerdict;
import ringpull.store.TagRecords;

/**
 * A registry's answer to a request without credentials.
 *
 * @param verdict a denial applies to the whole repository
 * @param digest has a meaning only if the content was served
 */
record Answer(OriginVerdict verdict, Digest digest, Duration age) {
    /** Longer than any record exists. */
    static final Duration ANY_AGE = Duration.ofDays(10_000);

    static Answer refusal(boolean isOfRepository, Duration age) {
        return new Answer(isOfRepository ? OriginVerdict.DENIED : OriginVerdict.MISSING, TagRecords.NO_DIGEST, age);
    }

    boolean isServed() {
        return !verdict.isRefusal();
    }

    boolean isWithin(Duration ageMax) {
        return age.compareTo(ageMax) < 0;
    }
}
