package ringpull.catalog.grant;

import com.google.common.util.concurrent.Striped;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import ringpull.catalog.tag.RepositoryAccess;
import ringpull.catalog.tag.SilentOrigins;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.core.limits.Caches;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.NameRequest;
import ringpull.core.limits.Retry;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.origin.ClientAccess;
import ringpull.origin.ClientLogins;
import ringpull.origin.NextStep.Recorded;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginReply;

/**
 * Decides who may read content that a registry denies to this node. The registry is asked with the client's credentials, and
 * its answer is cached for some minutes. A right belongs to a registry, a repository and a digest. Neither a manifest nor
 * another member is evidence of one, because anyone can name another tenant's layer. Only hashes of credentials are kept.
 * Thread-safe.
 */
public final class AccessGrants {
    /** How long a grant is cached, and so how long a revoked right may still work. */
    static final Duration LASTS = RepositoryAccess.LASTS;

    /** How long a repository counts as private. Short, because the refusal may be a temporary error. */
    static final Duration REFUSED = Duration.ofMinutes(1);

    static final int REPOSITORIES_MAX = 1_024;
    private static final int CREDENTIALS_MAX = 4_096;
    private static final int CONTENTS_MAX = 16_384;
    private static final FoldedLog log = FoldedLog.of(AccessGrants.class);

    private final ClientAccess registries;
    private final ClientLogins logins;
    private final RepositoryAccess access;
    private final SilentOrigins silent;
    private final Map<Repository, Answer> challenges;

    /** Why clients cannot log in. These expire sooner, because a reload may correct the configuration. */
    private final Map<Repository, Answer> obstacles;

    private final Set<Repository> forClients;
    private final Set<Credential> accepted;

    /** The credentials that were accepted once. If the registry refuses one of them later, it has probably expired. */
    private final Set<Credential> once;

    private final Map<Place, Origin.TagAnswer> contents;

    /** Lets concurrent requests for the same content share one answer. A lock is held during a request, so other content must not share it. */
    private final Striped<Lock> turns = Striped.lazyWeakLock(1 << 30);

    private record Place(Repository repository, Digest digest) {}

    /** The registry's decision. */
    public sealed interface Answer {
        record Granted(Grant grant) implements Answer {}

        /** @param header the registry's WWW-Authenticate header, which is forwarded to the client */
        record Challenge(String header) implements Answer {}

        record Refused(Reason reason, String detail, OriginReply reply) implements Answer {
            public Refused(Reason reason, String detail) {
                this(reason, detail, OriginReply.of(reason));
            }
        }
    }

    /**
     * @param access a success of this node's own requests ends a refusal at once
     */
    public AccessGrants(
            ClientAccess registries,
            ClientLogins logins,
            RepositoryAccess access,
            InstantSource clock,
            Timeouts timeouts) {
        this.silent = new SilentOrigins(timeouts);
        this.registries = registries;
        this.access = access;
        this.logins = logins;
        this.once = Caches.set(CREDENTIALS_MAX);
        this.challenges = Caches.map(REPOSITORIES_MAX, LASTS, clock);
        this.obstacles = Caches.map(REPOSITORIES_MAX, REFUSED, clock);
        this.forClients = Caches.set(REPOSITORIES_MAX, REFUSED, clock);
        this.accepted = Caches.set(CREDENTIALS_MAX, LASTS, clock);
        this.contents = Caches.map(CONTENTS_MAX, LASTS, clock);
    }

    /**
     * Whether the registry has recently required a login for the repository, or has accepted this client's credentials for it.
     */
    public boolean isPrivate(Repository repository, Optional<String> authorization) {
        return (forClients.contains(repository) && !access.mayBeReadable(repository))
                || authorization
                        .filter(presented -> accepted.contains(Credential.of(repository, presented)))
                        .isPresent();
    }

    /** Like {@link #isPrivate}, but false if this node may read the repository. Its clients then log in only while it meets a rate limit. */
    public boolean isClosed(Repository repository, Optional<String> authorization) {
        return isPrivate(repository, authorization) && !isOpenToNode(repository);
    }

    public boolean isOpenToNode(Repository repository) {
        return access.status(repository) == RepositoryAccess.Status.ALLOWED;
    }

    /**
     * Requests access to content that the registry denies to this node. Blocks.
     *
     * @param reference a digest, or a manifest's tag
     * @param authorization the client's Authorization header; see {@link #renewal} for when such a client is challenged
     */
    public Answer ask(Repository repository, ContentKind kind, String reference, Optional<String> authorization)
            throws InterruptedException {
        return ask(repository, kind, reference, authorization, true);
    }

    /** The same for the name that a client pulls. An earlier answer counts only in an outage. */
    public Answer check(ImageName name, NameRequest request, Optional<String> authorization)
            throws InterruptedException {
        Retry.Call<Answer, RuntimeException> question =
                () -> ask(name.repository(), ContentKind.MANIFEST, name.reference(), authorization, false);
        if (!isGranted(name, authorization)) {
            return silent.watch(name, request, false).call(question);
        }
        Optional<Answer> answer = silent.unlessSilent(
                SilentOrigins.Place.of(name),
                Wait.REGISTRY_SILENCE,
                silent.watch(name, request, true),
                question::run,
                _ -> {});
        return answer.isPresent()
                ? answer.get()
                : ask(name.repository(), ContentKind.MANIFEST, name.reference(), authorization);
    }

    /** Whether the registry has recently granted this digest, and accepted these credentials. */
    public boolean isGranted(ImageName name, Optional<String> authorization) {
        return authorization
                        .filter(presented -> accepted.contains(Credential.of(name.source(), presented)))
                        .isPresent()
                && Digest.tryParse(name.reference())
                        .filter(digest -> contents.containsKey(new Place(name.repository(), digest)))
                        .isPresent();
    }

    /**
     * Finds out whether a rate limit that this node has met applies to a client too. A refusal has the reply that the client would get.
     * Blocks.
     *
     * @param logsInHere whether the client answers a challenge of a mirror
     */
    public Answer checkLimit(ImageName name, NameRequest request, Optional<String> authorization, boolean logsInHere)
            throws InterruptedException {
        if (authorization.isPresent()) {
            return check(name, request, authorization);
        }
        Repository repository = name.repository();
        Answer unknown = new Answer.Refused(Reason.UNREACHABLE, "the client may have a login with a higher limit");
        try {
            if (logsInHere) {
                Answer known = challenges.get(repository);
                return known != null
                        ? known
                        : silent.watch(name, NameRequest.HEAD, false)
                                .call(() -> registries.challenge(repository, name.reference()))
                                .<Answer>map(Answer.Challenge::new)
                                .orElse(unknown);
            }
        } catch (OriginException.Forbidden e) {
            // The client cannot log in here, like any other client.
        } catch (OriginException e) {
            return refusal(e);
        }
        try {
            return registries.hasLogins(repository)
                    ? unknown
                    : new Answer.Refused(Reason.BUSY, "there are no logins", OriginReply.LIMITED);
        } catch (OriginException e) {
            return e.reply() == OriginReply.LIMITED ? refusal(e) : unknown; // one failure is no outage
        }
    }

    /** The registry has said this to the client's own credentials, so the client may read it. */
    private static Answer refusal(OriginException e) {
        return new Answer.Refused(e.reason(), e.getMessage() + e.explanation().inParentheses(), e.reply());
    }

    private Answer ask(
            Repository repository,
            ContentKind kind,
            String reference,
            Optional<String> authorization,
            boolean mayBeCached)
            throws InterruptedException {
        try {
            return authorization.isPresent()
                    ? granted(repository, kind, reference, authorization.get(), mayBeCached)
                    : challenge(repository, reference);
        } catch (OriginException e) {
            Optional<Answer> renewal = e instanceof OriginException.Denied
                    ? renewal(repository, reference, authorization).map(Answer.Challenge::new)
                    : Optional.empty();
            return renewal.orElse(refusal(e));
        }
    }

    /** Whether the client's token was accepted once, and has been refused since. */
    public boolean hasLapsed(Repository repository, Optional<String> authorization) {
        return authorization
                .filter(AccessGrants::isBearer)
                .map(presented -> Credential.of(repository, presented))
                .filter(credential -> once.contains(credential) && !accepted.contains(credential))
                .isPresent();
    }

    /**
     * The challenge that makes containerd replace a token that has {@link #hasLapsed lapsed}. It does that only if the challenge has
     * an error, which Harbor and Quay omit, so the error is added to the anonymous challenge. A token that was never accepted gets
     * none: the client then asks the registry, and cannot loop. Blocks.
     */
    public Optional<String> renewal(Repository repository, String reference, Optional<String> authorization)
            throws InterruptedException {
        try {
            return hasLapsed(repository, authorization)
                            && challenge(repository, reference) instanceof Answer.Challenge(String header)
                            && isBearer(header)
                    ? Optional.of(header.contains("error=") ? header : header + ",error=\"invalid_token\"")
                    : Optional.empty();
        } catch (OriginException e) {
            return Optional.empty();
        }
    }

    private static boolean isBearer(String header) {
        return header.regionMatches(true, 0, "Bearer ", 0, "Bearer ".length());
    }

    /** Whether the registry has a challenge for clients. Asks it unless the challenge is cached. Blocks. */
    boolean offersLogin(Repository repository, String reference) throws InterruptedException {
        if (!challenges.containsKey(repository) && !obstacles.containsKey(repository)) {
            try {
                registries
                        .challenge(repository, reference)
                        .ifPresent(header -> challenges.put(repository, new Answer.Challenge(header)));
            } catch (OriginException e) {
                return false; // the caller's own lookup reports the cause
            }
        }
        return challenges.containsKey(repository);
    }

    private Answer challenge(Repository repository, String reference) throws OriginException, InterruptedException {
        Answer answer = challenges.getOrDefault(repository, obstacles.get(repository));
        if (answer == null) {
            answer = askForChallenge(repository, reference);
            (answer instanceof Answer.Refused ? obstacles : challenges).put(repository, answer);
        }
        if (answer instanceof Answer.Refused(Reason _, String why, var _)) {
            if (!isOpenToNode(repository)) { // otherwise one image is blocked
                logins.turnedAway(repository, why);
            }
        } else {
            noteRefusal(repository);
            logins.challenged(repository);
        }
        return answer;
    }

    private Answer askForChallenge(Repository repository, String reference)
            throws OriginException, InterruptedException {
        try {
            return registries
                    .challenge(repository, reference)
                    .<Answer>map(Answer.Challenge::new)
                    .orElseGet(() -> new Answer.Refused(
                            Reason.DENIED,
                            repository
                                    + " is private, and its registry offers no way to log in that leads"
                                    + " through this node. If it takes passwords, set access = \"basic\" in its"
                                    + " [[registry]] table; username and password open its images to every client"));
        } catch (OriginException.Forbidden e) {
            return new Answer.Refused(Reason.DENIED, String.valueOf(e.getMessage()));
        }
    }

    /** Never extends the time: otherwise a steady stream of clients would keep this node from asking the registry again. */
    private void noteRefusal(Repository repository) {
        if (!forClients.contains(repository)) {
            forClients.add(repository);
        }
    }

    /** Ends the rights of a credential that the registry has refused, until it accepts it again. */
    public void refused(Grant grant) {
        accepted.remove(Credential.of(grant.from(), grant.authorization()));
    }

    private Answer granted(
            Repository repository, ContentKind kind, String reference, String authorization, boolean mayBeCached)
            throws OriginException, InterruptedException {
        Credential credential = Credential.of(repository, authorization);
        Optional<Digest> digest = Digest.tryParse(reference);
        // A check shares nothing, so it waits for no other.
        Lock turn = mayBeCached ? turns.get(List.of(repository, reference)) : new ReentrantLock();
        turn.lockInterruptibly();
        try {
            boolean mayBeKnown = digest.isPresent() && accepted.contains(credential);
            Origin.TagAnswer known = mayBeKnown ? contents.get(new Place(repository, digest.get())) : null;
            Origin.TagAnswer content;
            try {
                content = known != null && mayBeCached
                        ? known
                        : registries.find(repository, kind, reference, authorization);
            } catch (OriginException e) {
                if (e.extent() != OriginException.Extent.NONE) {
                    digest.ifPresent(refused -> contents.remove(new Place(repository, refused)));
                }
                if (known == null || !e.reply().permitsRecord(Recorded.NAME)) {
                    throw e;
                }
                content = known;
            }
            Grant grant = checked(repository, kind, reference, content, authorization);
            if (known == null) {
                once.add(credential);
                if (!accepted.contains(credential)) {
                    noteRefusal(repository);
                }
                accepted.add(credential);
                contents.put(new Place(repository, content.digest()), content);
            }
            logins.loggedIn(repository);
            return new Answer.Granted(grant);
        } catch (OriginException.Denied e) {
            if (e.extent() != OriginException.Extent.REFERENCE) { // otherwise one image is blocked
                accepted.remove(credential);
            }
            log.info("{} denies access to {} with this client's credentials", repository, reference);
            throw e;
        } finally {
            turn.unlock();
        }
    }

    /** Returns the grant for the registry's response, if that describes the requested content. */
    static Grant checked(
            Repository repository, ContentKind kind, String reference, Origin.TagAnswer content, String authorization)
            throws OriginException {
        Digest digest = content.digest();
        if (!digest.canHave(content.sizeBytes())
                || !Digest.tryParse(reference).orElse(digest).equals(digest)) {
            throw new OriginException.Malformed("the registry sent a wrong digest or size for " + reference);
        }
        return new Grant(repository, kind, digest, content.mediaType(), content.sizeBytes(), authorization);
    }
}
