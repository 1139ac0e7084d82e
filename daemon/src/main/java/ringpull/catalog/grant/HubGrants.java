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
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.Source;
import ringpull.core.limits.Caches;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubRead;
import ringpull.origin.hub.HubReply;
import ringpull.origin.hub.HubScope;
import ringpull.origin.hub.HubWrite;

/**
 * Decides which answer of a model hub a client gets. Files that the hub does not serve anonymously are requested one by
 * one with the client's token. A successful request is cached for some minutes. Only hashes of tokens are stored.
 * Thread-safe.
 */
public final class HubGrants {
    /** How long an answer for a branch such as {@code main} is reused. */
    private static final Duration FRESH = Duration.ofSeconds(3);

    private static final int FILES_MAX = 16_384;
    private static final int RANGE_NOT_SATISFIABLE = 416;

    private final Hub hub;
    private final InstantSource clock;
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
        /** A public answer. */
        record Open(Hub.Said said) implements Answer {}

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

    public HubGrants(Hub hub, InstantSource clock) {
        this.hub = hub;
        this.clock = clock;
        this.forClients = Caches.set(Grants.REPOSITORIES_MAX, Grants.REFUSED, clock);
        this.files = Caches.map(FILES_MAX, Grants.LASTS, clock);
        this.sessions = Caches.map(FILES_MAX, Grants.LASTS, clock);
    }

    /** Blocks. The caller closes a relayed reply. */
    public Answer ask(HubRead read) throws InterruptedException {
        try {
            return answer(read);
        } catch (HubFailed e) {
            return new Answer.Failed(e);
        }
    }

    /** Blocks. The hub alone decides who may write. */
    public HubReply write(HubWrite write) throws HubFailed, InterruptedException {
        return hub.write(write);
    }

    private Answer answer(HubRead read) throws HubFailed, InterruptedException {
        HubPath path = read.path();
        Optional<Source> name = path.source();
        // A path that is personal, or too long for a name in the ring, is relayed.
        if (!path.isSharable() || name.isEmpty()) {
            return new Answer.Relayed(relay(read));
        }
        if (read.authorization().isEmpty()) {
            return open(read, hub.ask(path));
        }
        String authorization = read.authorization().get();
        Optional<Given> known = given(path, authorization);
        if (known.isEmpty() && !forClients.contains(path.folder())) {
            Hub.Said said = hub.ask(path);
            if (!said.answer().isRefusal() && !said.answer().isOverQuota()) {
                return open(read, said);
            }
            forClients.add(path.folder());
        }
        if (known.isPresent() && (path.isFixed() || age(known.get()).compareTo(FRESH) < 0)) {
            return granted(path, known.get().answer, authorization, Optional.empty());
        }
        return askFor(read, Credential.of(name.get(), authorization), authorization);
    }

    private Answer open(HubRead read, Hub.Said said) throws HubFailed, InterruptedException {
        return said.answer().isTooLarge() ? new Answer.Relayed(relay(read)) : new Answer.Open(said);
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
        try {
            HubReply reply = relay(read);
            if (reply.file().isEmpty()) {
                if (reply.status() != RANGE_NOT_SATISFIABLE) {
                    files.remove(credential);
                }
                return new Answer.Relayed(reply);
            }
            reply.close();
            files.put(credential, new Given(reply.file().get(), clock.instant(), session));
            return granted(path, reply.file().get(), authorization, Optional.empty());
        } catch (HubFailed e) {
            return earlier(path, authorization).orElseThrow(() -> e);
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
                .filter(given -> given.session.equals(session));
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
        return given(path, authorization)
                .map(known -> granted(path, known.answer, authorization, Optional.of(age(known))));
    }

    /** Discards a grant that the hub has revoked. */
    public void forget(HubPath path, Grant grant) {
        path.source().ifPresent(name -> files.remove(Credential.of(name, grant.authorization())));
    }
}
