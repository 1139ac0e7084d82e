package ringpull.catalog.tag;

import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;

/**
 * Says what this node's records would answer if a registry went down now. Asks nobody.
 *
 * @param isConfigured whether {@code [mirror] tag_stale_max} is set, which limits pinned tags too
 */
public record OutageTags(RecordedTags records, Duration staleMax, boolean isConfigured) {
    /** Until when the tag resolves to this manifest. Empty if its record has expired, was withdrawn, or names another. */
    public Optional<Instant> recordedUntil(ImageName tag, Digest root) {
        return records.own(tag)
                .filter(known -> records.refusal(tag, known).isEmpty()
                        && known.tag().digest().equals(root))
                .map(known -> staleMax.minus(known.age()))
                .filter(Duration::isPositive)
                .map(records.now()::plus);
    }

    /** Whether a pin of this version keeps the tag resolving without a time limit, as {@link PinnedTags} decides it. */
    public boolean followsPin(ImageName tag, Digest root) {
        return !isConfigured
                && !records.isImported(tag)
                && !records.isRefused(tag.source(), root)
                && records.own(tag)
                        .map(known -> records.refusal(tag, known).isEmpty())
                        .orElseGet(() -> !records.access().status(tag.source()).isRefusal());
    }
}
