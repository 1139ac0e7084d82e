package ringpull.catalog.tag;

import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Predicate;
import java.util.stream.Stream;
import ringpull.catalog.tag.Tags.Earlier;
import ringpull.catalog.tag.Tags.TagOutcome;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.home.HomeAnswers.Notice;
import ringpull.cluster.home.HomeAnswers.Reader;
import ringpull.cluster.home.HomeAnswers.Recalled;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.OriginVerdict;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.ResponseWatch;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginReply;
import ringpull.origin.SignatureTags;
import ringpull.store.TagRecords.TagRecord;

/**
 * The origin's last answer for each tag and digest, for use in an outage. A node reports its answers to the name's home and the members that
 * follow it, where others find them. A tag's digest cannot be verified, so members exchange it only over mutual TLS. Thread-safe.
 */
public final class RecordedTags {
    private static final FoldedLog log = FoldedLog.of(RecordedTags.class);

    private final RepositoryAccess access;
    private final Verdicts verdicts;
    private final Predicate<ImageName> isImported;
    private final Predicate<ImageName> isInServedIndex;
    private final Duration staleMax;
    private final boolean mutualTls;

    /**
     * @param isImported whether a member has imported an image of this name from a file; no registry can withdraw that
     * @param isInServedIndex see {@link ServedManifests#isInIndex}
     * @param mutualTls whether members are authenticated
     */
    public RecordedTags(
            RepositoryAccess access,
            Predicate<ImageName> isImported,
            Predicate<ImageName> isInServedIndex,
            Duration staleMax,
            boolean mutualTls) {
        this.access = access;
        this.verdicts = access.verdicts();
        this.isImported = isImported;
        this.isInServedIndex = isInServedIndex;
        this.staleMax = staleMax;
        this.mutualTls = mutualTls;
    }

    RepositoryAccess access() {
        return access;
    }

    Instant now() {
        return verdicts.now();
    }

    /** Whether a tag's record is ever used. */
    boolean keepsTags() {
        return staleMax.isPositive();
    }

    boolean isImported(ImageName name) {
        return isImported.test(name);
    }

    /** Records the origin's answer to a request that began at this time. */
    TagOutcome.Resolved found(ImageName name, Origin.TagAnswer answer, Instant asked) {
        TagRecord record = new TagRecord(answer.digest(), answer.mediaType(), answer.sizeBytes(), asked);
        boolean endsRefusal = !Verdicts.isTag(name)
                && isRefused(name.source(), answer.digest())
                && ResponseWatch.currentRequest().isDownload();
        verdicts.recordIfLatest(name, record);
        if (name.source() instanceof Repository) {
            access.record(name.source(), true);
            verdicts.announce(name, endsRefusal);
            if (Verdicts.isTag(name)) {
                served(new ImageName(name.source(), answer.digest().toString()), record);
            }
        }
        return new TagOutcome.Resolved(answer.digest(), answer.mediaType(), answer.sizeBytes(), Optional.empty());
    }

    private void served(ImageName manifest, TagRecord record) {
        boolean isKnown = verdicts.verdict(manifest).equals(Optional.of(OriginVerdict.FOUND));
        verdicts.recordIfLatest(manifest, record);
        if (!isKnown) {
            verdicts.announce(manifest, false);
        }
    }

    /**
     * Records a refusal, and tells the whole ring if that withdraws a digest. Other failures change nothing.
     *
     * @return the manifest that a blocked tag has last named. It now counts as blocked too, although the tag may have moved
     */
    Optional<Digest> failed(ImageName name, OriginException failure, Instant asked) {
        boolean isDenial = failure instanceof OriginException.Denied;
        Optional<Digest> named = verdicts.find(name)
                .filter(last -> isDenial
                        && failure.extent() == OriginException.Extent.REFERENCE
                        && !last.verdict().isRefusal())
                .filter(_ -> name.source() instanceof Repository && Verdicts.isTag(name))
                .map(last -> last.tag().digest());
        if (isDenial) {
            log.warn(
                    "the origin denies {}: {}{}",
                    name,
                    failure.getMessage(),
                    failure.explanation().inParentheses());
        }
        if (failure.extent() == OriginException.Extent.REPOSITORY && name.source() instanceof Repository) {
            access.record(name.source(), false);
        }
        if (failure.extent() != OriginException.Extent.NONE && !isImported(name)) {
            verdicts.refused(name, isDenial, asked);
        }
        return named;
    }

    /** Whether the last answer was a denial of this name's repository, which this node was never allowed to read. */
    boolean wasDenied(ImageName name) {
        return name.source() instanceof Repository
                && access.status(name.source()) == RepositoryAccess.Status.REFUSED
                && verdicts.verdict(name).map(OriginVerdict::isDenial).orElse(true)
                && !isImported(name);
    }

    /** This node's record, regardless of its age. */
    Optional<Recalled> own(ImageName name) {
        return verdicts.find(name)
                .or(() -> listed(name))
                .filter(known -> !known.verdict().isRefusal() || !isImported(name));
    }

    /** An index does not show when the registry last served its manifests, so any refusal of one is later. */
    private Optional<Recalled> listed(ImageName name) {
        return Digest.tryParse(name.reference())
                .filter(_ -> !Verdicts.isRepository(name) && isInServedIndex.test(name))
                .map(digest -> new Recalled(
                        new HomeAnswers.Tag(digest, "", -1),
                        Duration.between(TagRecord.servedOnce(digest).resolvedAt(), now()),
                        "",
                        OriginVerdict.FOUND));
    }

    /** The latest answer that this node or another member has, however old. Blocks for about a second at most. */
    Optional<Recalled> last(ImageName name) throws InterruptedException {
        Optional<Recalled> others = verdicts.hasPeers()
                ? askMembers(name).filter(known -> mayBeExchanged(name, known.verdict()))
                : Optional.empty();
        return Stream.concat(own(name).stream(), others.stream()).min(Comparator.comparing(Recalled::age));
    }

    /** Asks about the name and its repository at the same time. */
    private Optional<Recalled> askMembers(ImageName name) throws InterruptedException {
        if (isImported(name)) {
            return verdicts.peers().recall(name);
        }
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            var _ = threads.submit(() -> {
                access.recall(name.source());
                return null;
            });
            return verdicts.recall(name);
        }
    }

    private boolean mayBeExchanged(ImageName name, OriginVerdict verdict) {
        return mutualTls
                || verdict.isRefusal()
                || Digest.tryParse(name.reference()).isPresent();
    }

    /** The refusal that rules out this answer, as a phrase for messages; empty if there is none. */
    Optional<String> refusal(ImageName name, Recalled known) {
        if (known.verdict().isRefusal()) {
            return Optional.of(refusalText(name, known));
        }
        if (isImported(name) || !(name.source() instanceof Repository)) {
            return Optional.empty();
        }
        ImageName manifest = new ImageName(name.source(), known.tag().digest().toString());
        return access.refusedAgo(name.source())
                .map(age -> "denied access to " + name.source() + " " + Earlier.text(age) + " ago")
                .or(() -> verdicts.find(manifest)
                        .filter(last -> last.verdict().isRefusal() && last.age().compareTo(known.age()) <= 0)
                        .map(last -> refusalText(manifest, last)));
    }

    /** Whether the registry's last answer for a manifest was a refusal. */
    boolean isRefused(Source repository, Digest manifest) {
        return verdicts.verdict(new ImageName(repository, manifest.toString()))
                .filter(OriginVerdict::isRefusal)
                .isPresent();
    }

    /** The failure for a name whose latest answer in the ring is a refusal. */
    Optional<TagOutcome.Unresolved> lastRefusal(ImageName name) throws InterruptedException {
        return last(name)
                .filter(known -> known.verdict().isRefusal())
                .map(known -> new TagOutcome.Unresolved(
                        Reason.UNREACHABLE,
                        name.source().noun() + " does not answer now; it " + refusalText(name, known)));
    }

    private static String refusalText(ImageName name, Recalled refusal) {
        String what = refusal.verdict().isDenial() ? "denied access to " : "did not have ";
        return what + name + " " + Earlier.text(refusal.age()) + " ago";
    }

    /** Puts an earlier answer in the place of a failure, unless it was withdrawn or is too old. */
    TagOutcome instead(TagOutcome.Unresolved failure, ImageName name, Recalled known) {
        Optional<String> refusal = refusal(name, known);
        if (refusal.isPresent()) {
            TagOutcome.Unresolved refused = failure.because("it " + refusal.get());
            // podman and CRI-O fail a pull at any other error for a signature's tag.
            boolean isUnsigned = SignatureTags.isAttachment(name.reference())
                    && known.verdict().isRefusal()
                    && !known.verdict().isDenial();
            return isUnsigned
                    ? new TagOutcome.Unresolved(Reason.NOT_FOUND, refused.detail(), Duration.ZERO, OriginReply.DOWN)
                    : refused;
        }
        if (Verdicts.isTag(name) && known.age().compareTo(staleMax) > 0) {
            return failure.because("its answer for " + name + " from " + Earlier.text(known.age())
                    + " ago is too old to use ([mirror] tag_stale_max)");
        }
        return resolved(name, known, failure.detail());
    }

    static TagOutcome.Resolved resolved(ImageName name, Recalled known, String why) {
        HomeAnswers.Tag answer = known.tag();
        return new TagOutcome.Resolved(
                Digest.tryParse(name.reference()).orElse(answer.digest()),
                answer.mediaType(),
                answer.sizeBytes(),
                Optional.of(new Earlier(known.age(), known.member(), why)));
    }

    /** The last answer, unless it is a refusal or too old. Other members are asked only if this node has none, and the origin never. */
    public Optional<TagOutcome.Resolved> recorded(ImageName tag) throws InterruptedException {
        Optional<Recalled> known = own(tag);
        return (known.isPresent() ? known : last(tag))
                .map(answer -> instead(new TagOutcome.Unresolved(Reason.UNREACHABLE, "it was not asked"), tag, answer))
                .filter(TagOutcome.Resolved.class::isInstance)
                .map(TagOutcome.Resolved.class::cast);
    }

    /** The record for a member that does not ask for refusals. */
    public Optional<Recalled> forMember(ImageName name) {
        return own(name).filter(known -> mutualTls && refusal(name, known).isEmpty());
    }

    /** The record of a name or a repository that applies to a member. */
    public Optional<Recalled> forMember(ImageName name, Reader reader) {
        return verdicts.find(name, reader)
                .or(() -> verdicts.verdict(name).isPresent() ? Optional.empty() : listed(name))
                .filter(known -> mayBeExchanged(name, known.verdict()));
    }

    /** Handles another member's notice. */
    public void receive(Notice notice) {
        if (!isImported(notice.name()) && mayBeExchanged(notice.name(), notice.verdict())) {
            access.receive(notice);
        }
    }
}
