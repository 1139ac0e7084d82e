package ringpull.catalog.tag;

import java.time.Duration;
import java.time.InstantSource;
import ringpull.cluster.home.HomeAnswers;
import ringpull.core.limits.Timeouts;
import ringpull.origin.Origin;
import ringpull.store.TagRecords;

/** The tags and verdicts of a node without a ring and without imported images. */
public final class LocalTags {
    private LocalTags() {}

    public static OriginTags of(Origin origin, TagRecords records, Duration staleMax, InstantSource clock) {
        return new OriginTags(origin, access(records, clock), _ -> false, staleMax, Timeouts.STRETCHED);
    }

    /** Keeps its records in memory. */
    public static RepositoryAccess access(InstantSource clock) {
        return access(new MemoryTags(), clock);
    }

    public static RepositoryAccess access(TagRecords records, InstantSource clock) {
        return new RepositoryAccess(
                new Verdicts(records, HomeAnswers.NONE, () -> false, _ -> "", clock), _ -> {}, Timeouts.STRETCHED);
    }
}
