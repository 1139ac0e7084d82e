package ringpull.catalog.tag;

import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.records.SharedRecords;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.origin.SignatureTags;

/**
 * Keeps pinned tags usable in an outage. Such a tag resolves to its last known digest if the ring has that image whole, and otherwise
 * to the pinned one. Refusals count as for any tag. Thread-safe.
 */
public final class PinnedTags implements Tags {
    private final SharedTags tags;
    private final PinnedNames pins;
    private final WholeImages images;
    private final Predicate<Digest> isPinned;

    /** Tells whether members have all blobs of an image for this node's platform. */
    public interface WholeImages {
        boolean has(ImageName name, Digest root) throws InterruptedException;
    }

    /** @param isPinned whether this node has pinned a blob */
    public PinnedTags(SharedTags tags, PinnedNames pins, WholeImages images, Predicate<Digest> isPinned) {
        this.tags = tags;
        this.pins = pins;
        this.images = images;
        this.isPinned = isPinned;
    }

    @Override
    public TagOutcome resolve(ImageName tag) throws InterruptedException {
        return resolve(tag, () -> {});
    }

    /** @param denialExpected runs before the lookup has ended, if the origin will probably deny it. Must not block */
    public TagOutcome resolve(ImageName tag, Runnable denialExpected) throws InterruptedException {
        TagOutcome outcome = tags.resolve(tag, denialExpected);
        OriginTags origin = tags.origin();
        Optional<String> why = origin.outage(tag, outcome);
        if (origin.isImported(tag)) {
            return outcome;
        }
        if (why.isEmpty()) {
            pins.answered(tag.source());
            if (outcome instanceof TagOutcome.Unresolved gone && gone.reason() == Reason.NOT_FOUND) {
                pins.deleted(tag);
            }
            return outcome;
        }
        // An unresolved outcome may say that the last answer is too old, which does not apply here.
        String cause = outcome instanceof TagOutcome.Resolved
                ? why.get()
                : tag.source().noun() + " is unavailable";
        boolean signsPin =
                SignatureTags.subject(tag.reference()).filter(isPinned).isPresent();
        List<SharedRecords.Found> pinned = pins.find(tag);
        if (pinned.isEmpty() && !signsPin) {
            return outcome;
        }
        Optional<HomeAnswers.Recalled> last = tags.last(tag);
        if (last.isPresent()
                ? origin.refusal(tag, last.get()).isPresent()
                : origin.access().status(tag.source()).isRefusal()) {
            return outcome;
        }
        Optional<TagOutcome.Resolved> known =
                last.filter(answer -> pins.isUsable(answer.age())).map(answer -> OriginTags.resolved(answer, cause));
        Optional<TagOutcome.Resolved> chosen = signsPin ? known : choose(tag, pinned, known, cause);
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
            if (pins.isUsable(version.age()) && images.has(tag, version.digest())) {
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
