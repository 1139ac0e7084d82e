package ringpull.catalog.hub;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import ringpull.catalog.image.ManifestReader;
import ringpull.catalog.tag.SharedTags;
import ringpull.catalog.tag.Tags.TagOutcome;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.records.SharedRecords;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.ResponseWatch;
import ringpull.core.limits.Retry;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.origin.NextStep;
import ringpull.origin.NextStep.Login;
import ringpull.origin.OriginException;
import ringpull.origin.OriginReply;
import ringpull.origin.hub.CommitAnswers;
import ringpull.origin.hub.CommitFiles;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubOrigin;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubQuestion;
import ringpull.origin.hub.HubRead;
import ringpull.origin.hub.HubReply;
import ringpull.origin.hub.HubRepository;
import ringpull.origin.hub.HubScope;
import ringpull.origin.hub.HubWrite;

/**
 * A model hub shared by the ring. A request for a commit is answered from the commit's file list, if this node has it. Otherwise
 * the home of a public path requests it once for all members, with the mechanism of tags and manifests: a path is a tag, and the
 * hub's answer is the manifest that it resolves to. Thread-safe.
 */
public final class SharedHub implements Hub {
    private static final FoldedLog log = FoldedLog.of(SharedHub.class);

    /** The buffers of one relayed body, with those of its TLS connection. This also limits a client's connections to the hub. */
    private static final int RELAY_BYTES = 128 << 10;

    private static final long OUTAGE_LASTS_NANOS = TimeUnit.SECONDS.toNanos(30);

    private final HubOrigin origin;

    private final HubAccess access;
    private final SharedTags tags;
    private final HubRecords records;
    private final Predicate<Digest> isHeld;
    private final AnswerReader reader;
    private final OutageAnswers outage;
    private final HubRecovery recovery;
    private final RecentWrites writes;
    private final Timeouts timeouts;

    private volatile long outageUntilNanos = System.nanoTime();

    /**
     * @param homes provides the answers that homes have sent
     * @param isHeld whether a member has a blob
     */
    public SharedHub(
            HubOrigin origin,
            HubAccess access,
            SharedTags tags,
            HomeAnswers homes,
            ManifestReader documents,
            HubRecords records,
            Predicate<Digest> isHeld,
            Timeouts timeouts) {

        this.origin = origin;
        this.access = access;
        this.tags = tags;
        this.records = records;
        this.isHeld = isHeld;
        this.timeouts = timeouts;
        this.reader = new AnswerReader(homes, documents, timeouts);
        this.outage = new OutageAnswers(origin, access, records, reader);
        this.recovery = new HubRecovery(timeouts);
        this.writes = new RecentWrites(timeouts.clock());
    }

    @Override
    public Response ask(HubPath path) throws HubFailed, InterruptedException {
        boolean refused = access.check(path, origin);
        try {
            Optional<HubAnswer> known = refused || !path.isFixed() ? Optional.empty() : known(path);
            if (known.isPresent()) {
                return retained(new Response(known.get(), Optional.empty()));
            }
            // A home may answer for a commit from its cache, so only the hub itself can end a refusal.
            return retained((refused && path.isFixed()) || wasJustWritten(path) ? direct(path) : together(path));
        } catch (HubFailed e) {
            if (access.isRefused(path)) {
                return new Response(access.refusal(path), Optional.empty());
            }
            throw e;
        }
    }

    /** The answer for a path at a commit, if the hub need not be asked. */
    private Optional<HubAnswer> known(HubPath path) throws HubFailed, InterruptedException {
        Optional<HubAnswer> known = origin.known(path);
        if (known.filter(answer -> !answer.needsRelay()).isPresent()) {
            return known;
        }
        Optional<HubAnswer> listed = listed(path);
        boolean isPage = HubQuestion.of(path).filter(HubQuestion::listsAllFiles).isPresent();
        if (listed.isPresent() || known.isPresent() || !isPage) {
            return listed.or(() -> known);
        }
        ImageName tag = tag(path);
        Optional<SharedRecords.Found> own = records.own(tag).filter(record -> isHeld.test(record.digest()));
        return own.isEmpty()
                ? Optional.empty()
                : reader.read(tag, own.get().digest(), own.get().sizeBytes())
                        .filter(page -> page.status() == 200 && !page.isMasked());
    }

    /** A file that no member has is left to its home, whose answer has the signed URL for the download. */
    private Optional<HubAnswer> listed(HubPath path) throws HubFailed, InterruptedException {
        Optional<HubQuestion> asked = HubQuestion.of(path).filter(HubQuestion::needsOnlyTheList);
        if (asked.isEmpty() || (path.isFile() && !access.isAllowed(path))) {
            return Optional.empty();
        }
        HubQuestion question = asked.get();
        Optional<CommitFiles> files = records.find(question.repository(), question.revision(), Optional.empty());
        if (files.isEmpty() && CommitAnswers.hasOwnCursor(question)) {
            // The first page may have come from another member's list, and listing again would lead back to this page.
            List<Commits.Known> recalled = records.recall(question.repository(), question.revision());
            files = Optional.of(
                    recalled.isEmpty()
                            ? ModelListing.all(this, question.repository(), question.revision(), Optional.empty())
                            : recalled.getFirst().files());
        }
        return files.flatMap(list -> CommitAnswers.answer(list, question))
                .filter(answer ->
                        answer.file().map(file -> isHeld.test(file.digest())).orElse(true));
    }

    private static ImageName tag(HubPath path) {
        return new ImageName(path.source().orElseThrow(), HubOrigin.TAG);
    }

    private Response retained(Response response) throws HubFailed, InterruptedException {
        HubAnswer sent = response.answer().withoutContent();
        reader.retain(sent.body().length);
        return new Response(sent, response.age(), response.isLimited());
    }

    private Response direct(HubPath path) throws HubFailed, InterruptedException {
        try {
            return new Response(origin.ask(path), Optional.empty());
        } catch (OriginException e) {
            throw new HubFailed(e);
        }
    }

    private Response together(HubPath path) throws HubFailed, InterruptedException {
        boolean isFailing = outageUntilNanos - System.nanoTime() > 0;
        Optional<Response> atCommit = isFailing && path.isFixed() ? outage.recall(path) : Optional.empty();
        if (atCommit.isPresent()) {
            return atCommit.get();
        }
        TagOutcome outcome = tags.resolve(tag(path), new SharedTags.Caller() {
            @Override
            public boolean mayChange() {
                return !path.isFixed();
            }

            @Override
            public Wait silenceLimit() {
                return path.isFixed() ? Wait.HUB : path.silenceLimit();
            }

            @Override
            public boolean hasRecord() throws InterruptedException {
                try {
                    return outage.recall(path).isPresent();
                } catch (HubFailed e) {
                    return false; // no memory
                }
            }
        });
        if (outcome.isOutage()) {
            outageUntilNanos = System.nanoTime() + OUTAGE_LASTS_NANOS;
        } else if (outcome.isAnswer() && !path.isFixed()) {
            outageUntilNanos = System.nanoTime();
            recovery.hubHasAnswered();
            ResponseWatch.current().ifPresent(lookup -> lookup.responded(Duration.ZERO));
        }
        return answer(path, outcome);
    }

    private Response answer(HubPath path, TagOutcome outcome) throws HubFailed, InterruptedException {
        return switch (outcome) {
            case TagOutcome.Unresolved(Reason reason, String why, Duration retryAfter, OriginReply reply) -> {
                HubFailed failure = new HubFailed(reason, why, retryAfter, reply);
                if (failure.next(path, Login.NONE) != NextStep.USE_RECORD) {
                    throw failure;
                }
                Response response = outage.recall(path).orElseThrow(() -> failure);
                log.debug("answering from the ring's records of the hub: {}", why);
                yield new Response(response.answer(), response.age(), reply == OriginReply.LIMITED && !path.isFixed());
            }
            case TagOutcome.Resolved resolved -> {
                Optional<HubAnswer> answer = reader.read(tag(path), resolved.digest(), resolved.sizeBytes(), Wait.HUB);
                if (answer.isEmpty()) {
                    yield direct(path);
                }
                origin.learn(path, answer.get());
                access.reported(path, answer.get());
                if (!path.isFixed()) {
                    outage.answered(path, answer.get());
                }
                // An answer from a home's cache does not override a refusal.
                yield answer.get().isRefusal() || !access.isRefused(path)
                        ? new Response(answer.get(), Optional.empty())
                        : direct(path);
            }
        };
    }

    @Override
    public boolean isAllowed(HubPath path) throws InterruptedException {
        return !access.check(path, origin) && access.isAllowed(path);
    }

    @Override
    public Duration pause(HubPath path) {
        return origin.pause(path);
    }

    @Override
    public Optional<Response> recall(HubPath path) throws InterruptedException {
        try {
            Optional<Response> response = access.check(path, origin) ? Optional.empty() : outage.recall(path);
            return response.isEmpty() ? response : Optional.of(retained(response.get()));
        } catch (HubFailed e) {
            return Optional.empty(); // no memory
        }
    }

    @Override
    public <T> T withRetries(Retry.Call<T, HubFailed> request) throws HubFailed, InterruptedException {
        return recovery.call(request);
    }

    @Override
    public boolean awaitFile(HubRead read) throws HubFailed, InterruptedException {
        reader.retain(RELAY_BYTES);
        boolean hasAnswered = origin.awaitFile(read);
        if (hasAnswered) {
            recovery.hubHasAnswered();
        }
        return hasAnswered;
    }

    @Override
    public Commits commits() {
        return records;
    }

    @Override
    public Optional<CommitFiles> membersList(HubRepository repository, String commit) throws InterruptedException {
        return Tasks.inTime("members-list", () -> records.recall(repository, commit), _ -> {}, timeouts.nanos(Wait.HUB))
                .flatMap(lists -> lists.stream().findFirst())
                .map(Commits.Known::files);
    }

    @Override
    public boolean isHeld(Digest file) {
        return isHeld.test(file);
    }

    @Override
    public HubAnswer describe(HubPath file, String authorization) throws HubFailed, InterruptedException {
        try {
            HubAnswer answer = origin.describe(file, authorization);
            HubScope.refusedBy(file, answer.status(), answer.headers())
                    .forEach(scope -> records.refused(scope, authorization));
            return answer;
        } catch (OriginException e) {
            throw new HubFailed(e);
        }
    }

    @Override
    public HubReply askFor(HubRead read) throws HubFailed, InterruptedException {
        if (!read.head()) {
            reader.retain(RELAY_BYTES);
        }
        try {
            HubReply reply = origin.relay(read);
            read.authorization()
                    .ifPresent(token -> HubScope.refusedBy(read.path(), reply.status(), reply.headers())
                            .forEach(scope -> records.refused(scope, token)));
            return reply;
        } catch (OriginException e) {
            throw new HubFailed(e);
        }
    }

    @Override
    public HubReply write(HubWrite write) throws HubFailed, InterruptedException {
        reader.retain(RELAY_BYTES);
        try {
            HubReply reply = origin.write(write);
            if (reply.status() < 300) {
                writes.add(write.path());
            }
            return reply;
        } catch (OriginException e) {
            throw new HubFailed(e);
        }
    }

    @Override
    public Optional<String> hashedSince(Digest file, long startNanos) {
        return origin.hashedSince(file, startNanos);
    }

    @Override
    public boolean wasJustWritten(HubPath path) {
        return writes.mayHaveChanged(path);
    }
}
