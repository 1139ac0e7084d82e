package ringpull.catalog.tag;

import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import ringpull.catalog.tag.Tags.Earlier;
import ringpull.catalog.tag.Tags.TagOutcome;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.records.SharedRecords;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.origin.SignatureTags;

/**
 * Chooses the answer for an outage. A pinned tag resolves to its last known digest if the ring has that image whole, and otherwise to the
 * pinned one. Refusals count as for any tag. Thread-safe.
 */
public final class PinnedTags {
    private final RecordedTags records;
    private final PinnedNames pins;
    private final WholeImages images;
    private final Predicate<Digest> isPinned;

    /** Tells whether members have all blobs of an image for this node's platform. */
    public interface WholeImages {
        boolean has(ImageName name, Digest root) throws InterruptedException;
    }

    /** @param isPinned whether this node has pinned a blob */
    public PinnedTags(RecordedTags records, PinnedNames pins, WholeImages images, Predicate<Digest> isPinned) {
        this.records = records;
        this.pins = pins;
        this.images = images;
        this.isPinned = isPinned;
    }

    /** Notes the registry's current answer. */
    void answered(ImageName name, TagOutcome answer) throws InterruptedException {
        pins.answered(name.source());
        if (answer instanceof TagOutcome.Unresolved gone
                && gone.reason() == Reason.NOT_FOUND
                && !records.isImported(name)) {
            pins.deleted(name);
        }
    }

    /** Whether {@link #instead} may have an answer. */
    boolean hasRecord(ImageName name) throws InterruptedException {
        return records.last(name)
                        .filter(last -> !last.verdict().isRefusal() || SignatureTags.isAttachment(name.reference()))
                        .isPresent()
                || !pins.find(name).isEmpty();
    }

    /** Puts the last answer or a pinned version in the place of a failure, if there is one. */
    TagOutcome instead(TagOutcome.Unresolved failure, ImageName tag) throws InterruptedException {
        Optional<HomeAnswers.Recalled> last = records.last(tag);
        TagOutcome outcome =
                last.map(known -> records.instead(failure, tag, known)).orElse(failure);
        if (records.isImported(tag) || !Verdicts.isTag(tag)) {
            return outcome;
        }
        boolean signsPin =
                SignatureTags.subject(tag.reference()).filter(isPinned).isPresent();
        List<SharedRecords.Found> pinned = pins.find(tag);
        if (pinned.isEmpty() && !signsPin) {
            return outcome;
        }
        if (last.isPresent()
                ? records.refusal(tag, last.get()).isPresent()
                : records.access().status(tag.source()).isRefusal()) {
            return outcome;
        }
        Optional<TagOutcome.Resolved> known = last.filter(answer -> pins.isUsable(answer.age()))
                .map(answer -> RecordedTags.resolved(tag, answer, failure.detail()));
        Optional<TagOutcome.Resolved> chosen = signsPin ? known : choose(tag, pinned, known, failure.detail());
        return chosen.isPresent() ? chosen.get() : outcome;
    }

    /** The version for a caller that has its own last answer. Empty if no pin applies. */
    public Optional<TagOutcome.Resolved> choose(ImageName tag, Digest last, Earlier answered)
            throws InterruptedException {
        List<SharedRecords.Found> pinned = pins.find(tag);
        return pinned.isEmpty() || !pins.isUsable(answered.age())
                ? Optional.empty()
                : choose(
                        tag,
                        pinned,
                        Optional.of(new TagOutcome.Resolved(last, "", -1, Optional.of(answered))),
                        answered.why());
    }

    private Optional<TagOutcome.Resolved> choose(
            ImageName tag, List<SharedRecords.Found> pinned, Optional<TagOutcome.Resolved> last, String why)
            throws InterruptedException {
        if (last.isPresent() && images.has(tag, last.get().digest())) {
            return last;
        }
        for (SharedRecords.Found version : pinned) {
            if (pins.isUsable(version.age())
                    && !records.isRefused(tag.source(), version.digest())
                    && images.has(tag, version.digest())) {
                pins.reportUse(tag, tag.toString(), version.digest().brief());
                return Optional.of(new TagOutcome.Resolved(
                        version.digest(), "", -1, Optional.of(new Earlier(version.age(), version.member(), why))));
            }
        }
        // The pin may be for another platform.
        return last.filter(
                answer -> pinned.stream().anyMatch(version -> version.digest().equals(answer.digest())));
    }
}
