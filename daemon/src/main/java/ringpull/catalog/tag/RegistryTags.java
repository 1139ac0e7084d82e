package ringpull.catalog.tag;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;
import ringpull.catalog.tag.SilentOrigins.Place;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.NameRequest;
import ringpull.core.limits.Retry;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.origin.NextStep;
import ringpull.origin.NextStep.Members;
import ringpull.origin.NextStep.Recorded;
import ringpull.origin.OriginReply;
import ringpull.origin.SignatureTags;

/**
 * Asks the registry about an image's name for every pull, with this node's own endpoints and login. The answer decides, whatever the ring
 * has. A record takes its place only in an outage, which is a fault that a client would meet too, and that no other member escapes. Thread-safe.
 */
public final class RegistryTags implements Tags {
    private static final FoldedLog log = FoldedLog.of(RegistryTags.class);
    private static final Duration POLL = Duration.ofMillis(100);

    private final Lookups lookups;
    private final RecordedTags records;
    private final Verdicts verdicts;
    private final PinnedTags outages;
    private final Timeouts timeouts;

    public RegistryTags(SharedTags shared, PinnedTags outages, Timeouts timeouts) {
        this.lookups = shared.lookups();
        this.records = shared.records();
        this.verdicts = records.access().verdicts();
        this.outages = outages;
        this.timeouts = timeouts;
    }

    @Override
    public TagOutcome resolve(ImageName name, Asker asker) throws InterruptedException {
        Optional<Digest> digest = Digest.tryParse(name.reference());
        if (digest.isPresent() && records.isImported(name)) {
            return new TagOutcome.Resolved(digest.get(), "", -1, Optional.empty());
        }
        prepare(name, asker);
        TagOutcome outcome;
        lookups.waiting.incrementAndGet();
        try (Check check = new Check(name, asker)) {
            outcome = check.run();
        } finally {
            lookups.waiting.decrementAndGet();
        }
        return noted(name, outcome);
    }

    /** If the name came from a record, the manifest's record decides too, so that the pull does not wait for the registry again. */
    @Override
    public Optional<TagOutcome.Unresolved> refusal(ImageName manifest, TagOutcome.Resolved root)
            throws InterruptedException {
        ImageName rootName = new ImageName(manifest.source(), root.digest().toString());
        boolean isRoot = manifest.equals(rootName);
        if (records.isImported(rootName) || (isRoot && !root.isAnswer())) {
            return Optional.empty();
        }
        if (root.isAnswer()) {
            Lookups.Lookup lookup =
                    lookups.next(manifest, isRoot ? NameRequest.GET_AFTER_HEAD : NameRequest.GET_OF_PART);
            Optional<TagOutcome> outcome =
                    lookups.silent.await(Place.of(manifest), Wait.REGISTRY_SILENCE, lookup.watch, lookup.outcome)
                            ? lookup.await(Duration.ZERO)
                            : Optional.empty();
            if (outcome.orElse(null) instanceof TagOutcome.Resolved) {
                return Optional.empty();
            }
            if (outcome.orElse(null) instanceof TagOutcome.Unresolved failure
                    && failure.reason().isRefusal()
                    && !failure.isOutage()) {
                return Optional.of(failure);
            }
        }
        return records.lastRefusal(manifest);
    }

    @Override
    public boolean hasRecord(ImageName name) throws InterruptedException {
        return outages.hasRecord(name);
    }

    @Override
    public TagOutcome despiteLimit(ImageName name, TagOutcome.Unresolved limit) throws InterruptedException {
        return noted(name, outages.instead(limit, name));
    }

    private TagOutcome noted(ImageName name, TagOutcome outcome) {
        if (outcome instanceof TagOutcome.Resolved resolved) {
            if (Verdicts.isTag(name)) {
                verdicts.peers().noteRoot(name, resolved.digest());
            }
            resolved.earlier().ifPresent(earlier -> log.warn("{}: {}", name, earlier));
        }
        return outcome;
    }

    /** Saves round trips beside the lookup. For a new name, its home logs in, and members say whether the repository is private. */
    private void prepare(ImageName name, Asker asker) {
        Runnable expectDenial = () -> {
            if (records.wasDenied(name)
                    && records.access().credential(name.source()).isEmpty()) {
                asker.denialExpected().run();
            }
        };
        expectDenial.run();
        if (!verdicts.hasPeers() || SignatureTags.isAttachment(name.reference())) {
            return;
        }
        RepositoryAccess.Status status = records.access().status(name.source());
        if (status == RepositoryAccess.Status.UNKNOWN) {
            var _ = Tasks.start("recall", () -> {
                records.access().recall(name.source());
                expectDenial.run();
                return true;
            });
        }
        if (!status.isRefusal() && verdicts.verdict(name).isEmpty()) {
            var _ = Tasks.start("log-in", () -> {
                verdicts.peers().logIn(name);
                return true;
            });
        }
    }

    /** The lookups for one caller. Used by one thread. */
    private final class Check implements AutoCloseable {
        private final ImageName name;
        private final Asker asker;
        private @Nullable Future<Optional<String>> witness;
        private @Nullable Boolean hasRecord;
        private boolean hasIgnoredPause;

        Check(ImageName name, Asker asker) {
            this.name = name;
            this.asker = asker;
        }

        TagOutcome run() throws InterruptedException {
            Retry retry = new Retry(timeouts);
            while (true) {
                TagOutcome outcome = ask();
                if (outcome.isAnswer()) {
                    outages.answered(name, outcome);
                } else if (outcome instanceof TagOutcome.Unresolved failure) {
                    NextStep step = NextStep.after(failure.reply(), asker.login(), Members.NOT_ASKED, Recorded.NAME);
                    // Without a record, the login gets its turn only after this node has waited for the end of a pause.
                    if (step == NextStep.ASK_CLIENT && failure.reason() == Reason.BUSY && hasRecord()) {
                        return failure;
                    }
                    outcome = recover(failure, step);
                }
                if (!(outcome instanceof TagOutcome.Unresolved failed)) {
                    return outcome;
                }
                Wait limit = failed.reason() == Reason.BUSY ? Wait.ORIGIN_FAULT_RUNTIME : asker.patience();
                if (!retry.await(Retry.Temporary.ifPaused(limit, failed.retryAfter()), Thread::sleep)) {
                    return failed;
                }
                if (!hasRecord()) { // another member may have got an answer meanwhile
                    hasRecord = null;
                    close();
                }
            }
        }

        private TagOutcome ask() throws InterruptedException {
            Lookups.Lookup lookup = lookups.next(name, asker.request());
            TagOutcome outcome = await(lookup);
            if (lookup.wasHeldBack() && !hasIgnoredPause && hasRecord()) {
                hasIgnoredPause = true;
                return await(lookups.despitePause(name, asker.request()));
            }
            return outcome;
        }

        /** Waits for as long as the registry keeps responding. Other members are asked as soon as the lookup is in doubt. */
        private TagOutcome await(Lookups.Lookup lookup) throws InterruptedException {
            Duration limit = timeouts.of(Wait.REGISTRY_SILENCE);
            while (true) {
                Optional<TagOutcome> outcome = lookup.await(POLL);
                if (outcome.isPresent()) {
                    return outcome.get();
                }
                Duration silence = lookup.watch.silence();
                if (lookups.silent.isStillSilent(Place.of(name), lookup.watch) && hasRecord()) {
                    if (!hasOwnRecord() || !Verdicts.isTag(name)) { // a tag waits for the other members
                        var _ = Tasks.start("witness", this::askWitnesses);
                        witness = CompletableFuture.completedFuture(Optional.empty());
                    }
                    return silent("is still silent");
                }
                if (lookup.watch.hasFailed() || silence.compareTo(limit.dividedBy(2)) >= 0) {
                    var _ = askMembers();
                }
                if (silence.compareTo(limit) >= 0) {
                    if (witness().isEmpty()) {
                        lookups.silent.found(Place.of(name), lookup.watch);
                    }
                    return silent("did not answer within " + limit.toSeconds() + " s");
                }
            }
        }

        private TagOutcome silent(String how) {
            return new TagOutcome.Unresolved(
                    Reason.UNREACHABLE, name.source().noun() + " " + how, Duration.ZERO, OriginReply.DOWN);
        }

        private TagOutcome recover(TagOutcome.Unresolved failure, NextStep first) throws InterruptedException {
            NextStep step = first;
            Optional<String> member = Optional.empty();
            if (step == NextStep.ASK_MEMBERS) {
                member = witness();
                Members members = member.isPresent() ? Members.REACH : Members.FAIL;
                step = NextStep.after(failure.reply(), asker.login(), members, Recorded.NAME);
            }
            if (step == NextStep.USE_RECORD) {
                return outages.instead(failure, name);
            }
            if (member.isEmpty()) {
                return failure;
            }
            String advice = failure.retryAfter().isPositive()
                    ? ""
                    : ". If this node has no route to it, it needs a gateway: a ring with a secret or certificates, and"
                            + " on a node with a route, a [[registry]] table for "
                            + name.source().wireHost();
            return new TagOutcome.Unresolved(
                            failure.reason(), failure.detail(), failure.retryAfter(), OriginReply.of(failure.reason()))
                    .because("this is no outage, because the registry answers " + member.get() + advice);
        }

        private boolean hasOwnRecord() {
            return asker.request() == NameRequest.QUICK_HEAD;
        }

        private boolean hasRecord() throws InterruptedException {
            if (hasRecord == null) {
                hasRecord = hasOwnRecord() || outages.hasRecord(name);
            }
            return hasRecord;
        }

        /** Their answer matters only if there is a record, so a failing registry gets no further request for a new name. */
        private Future<Optional<String>> askMembers() throws InterruptedException {
            if (witness == null) {
                witness = hasRecord()
                        ? Tasks.start("witness", this::askWitnesses)
                        : CompletableFuture.completedFuture(Optional.empty());
            }
            return witness;
        }

        private Optional<String> askWitnesses() throws InterruptedException {
            Optional<String> member = verdicts.hasPeers() && !records.isImported(name)
                    ? verdicts.peers().witness(name, verdicts.reader(name.source()))
                    : Optional.empty();
            member.ifPresent(_ -> lookups.silent.answered(Place.of(name)));
            return member;
        }

        /** The name of a member with the same endpoints to which the registry answers. */
        private Optional<String> witness() throws InterruptedException {
            return Tasks.result(askMembers(), e -> new IllegalStateException("resolving " + name, e));
        }

        @Override
        public void close() {
            if (witness != null) {
                witness.cancel(true);
                witness = null;
            }
        }
    }
}
