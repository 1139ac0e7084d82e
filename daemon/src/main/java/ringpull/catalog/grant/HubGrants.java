package ringpull.catalog.grant;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import ringpull.catalog.hub.Hub;
import ringpull.catalog.hub.HubFailed;
import ringpull.catalog.hub.ListRecorder;
import ringpull.catalog.hub.ModelListing;
import ringpull.catalog.tag.SilentOrigins;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.Source;
import ringpull.core.limits.Caches;
import ringpull.core.limits.NameRequest;
import ringpull.core.limits.ResponseWatch;
import ringpull.core.limits.RunningTime;
import ringpull.core.limits.Timeouts;
import ringpull.origin.NextStep;
import ringpull.origin.NextStep.Login;
import ringpull.origin.hub.CommitAnswers;
import ringpull.origin.hub.CommitFiles;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubQuestion;
import ringpull.origin.hub.HubRead;
import ringpull.origin.hub.HubReply;
import ringpull.origin.hub.HubRepository;
import ringpull.origin.hub.HubScope;
import ringpull.origin.hub.HubWrite;

/**
 * Decides which answer of a model hub a client gets. Files that the hub does not serve anonymously are checked
 * with the client's token. A successful request is cached for some minutes. Only hashes of tokens are stored.
 * Thread-safe.
 */
public final class HubGrants {
    private static final int FILES_MAX = 16_384;
    private static final int RANGE_NOT_SATISFIABLE = 416;

    private final Hub hub;
    private final ListRecorder lists;
    private final CommitGrants commits;
    private final InstantSource clock;
    private final RunningTime running;
    private final SilentOrigins silent;
    private final Set<String> forClients;
    private final Map<Credential, Given> files;

    /** The current session of each token with each repository. A refusal ends it, and with it all grants that were made in it. */
    private final Map<Reader, UUID> sessions;

    private record Reader(String repository, Digest token) {
        static Reader of(HubPath path, String authorization) {
            return new Reader(
                    HubScope.of(path).map(HubScope::repository).orElse(path.text()),
                    Digest.of(authorization.getBytes(StandardCharsets.UTF_8)));
        }
    }

    private record Given(HubAnswer answer, Instant at, UUID session) {}

    public sealed interface Answer {
        /** An answer that needs no grant. */
        record Open(Hub.Response response) implements Answer {}

        /** A response for this client only, relayed unchanged. */
        record Relayed(HubReply reply) implements Answer {}

        /**
         * Permission for this client to read a file that the ring can download.
         *
         * @param age of the cached answer, if the hub is unreachable
         */
        record Granted(HubAnswer answer, Grant grant, Optional<Duration> age) implements Answer {}

        record Failed(HubFailed why) implements Answer {}
    }

    public HubGrants(Hub hub, InstantSource clock, Timeouts timeouts) {
        this.hub = hub;
        this.lists = new ListRecorder(hub);
        this.commits = new CommitGrants(hub, this::relay, clock, timeouts);
        this.clock = clock;
        this.running = timeouts.clock();
        this.silent = new SilentOrigins(timeouts);
        this.forClients = Caches.set(AccessGrants.REPOSITORIES_MAX, AccessGrants.REFUSED, clock);
        this.files = Caches.map(FILES_MAX, AccessGrants.LASTS, clock);
        this.sessions = Caches.map(FILES_MAX, AccessGrants.LASTS, clock);
    }

    /** Blocks. The caller closes a relayed reply. */
    public Answer ask(HubRead read) throws InterruptedException {
        Optional<Answer> earlier = earlier(read);
        HubPath path = read.path();
        // A granted file at a commit needs no request.
        if (earlier.isEmpty()
                || (path.isFixed()
                        && given(path, read.authorization().orElseThrow()).isPresent())) {
            return askNow(read);
        }
        return silent.unlessSilent(
                        new SilentOrigins.Place(Source.Hub.HOST, path.folder()),
                        path.silenceLimit(),
                        new ResponseWatch(running, NameRequest.HEAD, !path.isFixed(), true),
                        () -> askNow(read),
                        HubGrants::discard)
                .orElse(earlier.get());
    }

    /** Whether a recent grant would take the place of a silent hub's answer. */
    public boolean hasEarlier(HubRead read) {
        return earlier(read).isPresent();
    }

    private Optional<Answer> earlier(HubRead read) {
        return read.authorization().flatMap(token -> earlier(read.path(), token));
    }

    /** Releases an answer that nobody reads. */
    public static void discard(Answer late) {
        if (late instanceof Answer.Relayed(HubReply reply)) {
            reply.close();
        }
    }

    private Answer askNow(HubRead read) throws InterruptedException {
        try {
            return answer(read);
        } catch (HubFailed e) {
            return new Answer.Failed(e);
        }
    }

    /** Like {@link #ask}, but outlasts a short outage. A rate limit is passed on, because loaders wait for its end themselves. */
    public Answer askWithRetries(HubRead read) throws InterruptedException {
        try {
            return hub.withRetries(() -> {
                Answer answer = ask(read);
                if (answer instanceof Answer.Failed(HubFailed why) && !why.isBusy()) {
                    throw why;
                }
                return answer;
            });
        } catch (HubFailed e) {
            return new Answer.Failed(e);
        }
    }

    /** Asks again when a slow hub has the file. Empty if waiting cannot help. Blocks until it is interrupted. */
    public Optional<Answer> askWhenReady(HubRead read) throws InterruptedException {
        try {
            return hub.awaitFile(read) ? Optional.of(askWithRetries(read)) : Optional.empty();
        } catch (HubFailed e) {
            return Optional.of(new Answer.Failed(e));
        }
    }

    /** Asks the hub itself, in place of a shared answer. Empty unless that succeeds. Blocks. The caller closes the reply. */
    public Optional<Answer> askAlone(HubRead read) throws InterruptedException {
        try {
            HubReply reply = relay(read);
            if (reply.status() == 200) {
                return Optional.of(new Answer.Relayed(reply));
            }
            reply.close();
            return Optional.empty();
        } catch (HubFailed e) {
            return Optional.empty();
        }
    }

    /** Blocks. The hub alone decides who may write. */
    public HubReply write(HubWrite write) throws HubFailed, InterruptedException {
        return hub.write(write);
    }

    /** Returns the file list of a revision. That grants no access to the files. Blocks. */
    public CommitFiles files(HubRepository repository, String revision, Optional<String> authorization)
            throws HubFailed, InterruptedException {
        try {
            return ModelListing.all(hub, repository, revision, Optional.empty());
        } catch (HubFailed e) {
            if (e.next(authorization.isEmpty() ? Login.NONE : Login.HERE) != NextStep.TRY_LOGIN) {
                throw e;
            }
            return ModelListing.all(hub, repository, revision, authorization);
        }
    }

    private Answer answer(HubRead read) throws HubFailed, InterruptedException {
        HubPath path = read.path();
        // A path that is personal, or too long for a name in the ring, is relayed.
        if (!path.isSharable() || path.source().isEmpty()) {
            return relayOrRecall(read);
        }
        if (read.authorization().isEmpty()) {
            return open(read, hub.ask(path));
        }
        String authorization = read.authorization().get();
        Optional<Answer> continued =
                HubQuestion.of(path).filter(CommitAnswers::hasOwnCursor).flatMap(_ -> listed(path, authorization));
        if (continued.isPresent()) {
            return continued.get();
        }
        Optional<Given> known = given(path, authorization);
        if (known.isPresent() && path.isFixed()) {
            return granted(path, known.get().answer, authorization, Optional.empty());
        }
        if (known.isEmpty() && !forClients.contains(path.folder())) {
            try {
                Hub.Response response = hub.ask(path);
                if (isComplete(response)) {
                    return open(read, response);
                }
                if (response.answer().isRefusal() || response.answer().isOverQuota()) {
                    preferToken(path);
                }
            } catch (HubFailed e) {
                NextStep step = e.next(path, Login.HERE);
                if (step != NextStep.TRY_LOGIN) {
                    return earlier(path, authorization)
                            .filter(_ -> step == NextStep.USE_RECORD)
                            .orElseThrow(() -> e);
                }
                preferToken(path);
            }
        }
        return askFor(read, Credential.of(path.source().get(), authorization), authorization);
    }

    /** Whether a token would get no better answer than this public one. */
    private static boolean isComplete(Hub.Response response) {
        HubAnswer answer = response.answer();
        if (response.isLimited()) {
            return false;
        }
        return answer.status() == 404
                ? answer.isMissingEntry()
                : !answer.isRefusal() && !answer.isOverQuota() && !answer.isMasked();
    }

    /** For a minute, clients' tokens are used for this repository without an anonymous request first. */
    public void preferToken(HubPath path) {
        forClients.add(path.folder());
    }

    /** The remaining time for which the hub refuses requests like this one without a token. */
    public Duration pause(HubPath path) {
        return hub.pause(path);
    }

    private Answer open(HubRead read, Hub.Response response) throws HubFailed, InterruptedException {
        if (response.answer().needsRelay()) {
            return relayOrRecall(read);
        }
        lists.served(read.path(), response.answer());
        return new Answer.Open(response);
    }

    private Answer relayOrRecall(HubRead read) throws HubFailed, InterruptedException {
        try {
            return new Answer.Relayed(relay(read));
        } catch (HubFailed e) {
            return recall(read, e);
        }
    }

    /** Replaces a failed request with this client's earlier grant, or with the last public answer. */
    private Answer recall(HubRead read, HubFailed failure) throws HubFailed, InterruptedException {
        if (failure.next(read.path(), Login.NONE) != NextStep.USE_RECORD
                || hub.wasJustWritten(read.path())
                || !read.path().isSharable()) {
            throw failure;
        }
        Optional<Answer> earlier = earlier(read);
        if (earlier.isPresent()) {
            return earlier.get();
        }
        return hub.recall(read.path())
                .filter(response -> !response.answer().isRefusal())
                .filter(response -> response.answer().file().isEmpty()
                        || response.answer().source(read.path()).isPresent())
                .map(Answer.Open::new)
                .orElseThrow(() -> failure);
    }

    private HubReply relay(HubRead read) throws HubFailed, InterruptedException {
        HubReply reply = hub.askFor(read);
        if (!HubScope.refusedBy(read.path(), reply.status(), reply.headers()).isEmpty()) {
            read.authorization().ifPresent(token -> endSession(Reader.of(read.path(), token)));
        }
        return reply;
    }

    private Answer askFor(HubRead read, Credential credential, String authorization)
            throws HubFailed, InterruptedException {
        HubPath path = read.path();
        // Taken before the request, so that a late success does not override a refusal that has arrived meanwhile.
        UUID session = session(Reader.of(path, authorization));
        Optional<CommitGrants.Listed> listed = commits.file(path, authorization, session);
        if (listed.isPresent() && session.equals(sessions.get(Reader.of(path, authorization)))) {
            files.put(credential, new Given(listed.get().answer(), listed.get().at(), session));
            return granted(path, listed.get().answer(), authorization, Optional.empty());
        }
        try {
            HubReply reply = relay(read);
            if (reply.file().isEmpty()) {
                if (reply.status() != RANGE_NOT_SATISFIABLE) {
                    files.remove(credential);
                }
                return new Answer.Relayed(reply);
            }
            reply.close();
            Given given = new Given(reply.file().get(), clock.instant(), session);
            files.put(credential, given);
            // After its HEAD of a branch, a loader requests the file at the commit.
            given.answer.source(path).ifPresent(commit -> files.put(Credential.of(commit, authorization), given));
            return granted(path, reply.file().get(), authorization, Optional.empty());
        } catch (HubFailed e) {
            return recall(read, e);
        }
    }

    /** Like {@link #ask} for a file in git, which is otherwise relayed: this computes its digest. Blocks. */
    public Answer describe(HubPath file, String authorization) throws InterruptedException {
        UUID session = session(Reader.of(file, authorization));
        try {
            HubAnswer answer = hub.describe(file, authorization);
            if (answer.file().isEmpty() || file.source().isEmpty()) {
                return new Answer.Open(new Hub.Response(answer, Optional.empty()));
            }
            files.put(
                    Credential.of(file.source().get(), authorization),
                    new Given(answer.withoutContent(), clock.instant(), session));
            return granted(file, answer.withoutContent(), authorization, Optional.empty());
        } catch (HubFailed e) {
            return new Answer.Failed(e);
        }
    }

    /** Starts a session, or extends the current one. */
    private synchronized UUID session(Reader reader) {
        UUID session = Objects.requireNonNullElseGet(sessions.get(reader), UUID::randomUUID);
        sessions.put(reader, session);
        return session;
    }

    private synchronized void endSession(Reader reader) {
        sessions.remove(reader);
    }

    private Optional<Given> given(HubPath path, String authorization) {
        UUID session = sessions.get(Reader.of(path, authorization));
        return path.source()
                .map(name -> files.get(Credential.of(name, authorization)))
                .filter(given -> given.session.equals(session) && age(given).compareTo(AccessGrants.LASTS) < 0);
    }

    private Duration age(Given given) {
        Duration age = Duration.between(given.at, clock.instant());
        return age.isNegative() ? Duration.ZERO : age; // the wall clock went back
    }

    private static Answer granted(HubPath path, HubAnswer answer, String authorization, Optional<Duration> age) {
        HubAnswer.HubFile file = answer.file().orElseThrow();

        Source commit = answer.source(path).orElseThrow();
        return new Answer.Granted(
                answer, new Grant(commit, ContentKind.BLOB, file.digest(), "", file.sizeBytes(), authorization), age);
    }

    /** Returns this client's recent grant for the path, for use while the hub does not answer. */
    public Optional<Answer> earlier(HubPath path, String authorization) {
        Optional<Answer> answer = given(path, authorization)
                .map(known -> granted(path, known.answer, authorization, Optional.of(age(known))))
                .or(() -> listed(path, authorization));
        return answer.isEmpty() || hub.wasJustWritten(path) ? Optional.empty() : answer;
    }

    /** Answers from the file list of a commit that was pulled with this token. */
    private Optional<Answer> listed(HubPath path, String authorization) {
        return HubQuestion.of(path)
                .flatMap(question -> hub.commits()
                        .granted(question.repository(), question.revision(), authorization)
                        .flatMap(known -> CommitAnswers.answer(known.files(), question)
                                .filter(answer -> answer.file().isEmpty()
                                        || answer.source(path).isPresent())
                                .map(answer -> answer.file().isPresent()
                                        ? granted(path, answer, authorization, Optional.of(known.age()))
                                        : new Answer.Open(new Hub.Response(answer, Optional.of(known.age()))))));
    }

    /** Discards a grant that the hub has revoked. */
    public void forget(HubPath path, Grant grant) {
        commits.forget(path, session(Reader.of(path, grant.authorization())));
        path.source().ifPresent(name -> files.remove(Credential.of(name, grant.authorization())));
    }
}
