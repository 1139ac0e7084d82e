package ringpull.catalog.grant;

import com.google.common.util.concurrent.Striped;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.locks.Lock;
import java.util.function.Consumer;
import ringpull.catalog.tag.RepositoryAccess;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.core.limits.Caches;
import ringpull.core.limits.FoldedLog;
import ringpull.origin.ClientAccess;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;

/**
 * Decides who may read content that a registry denies to this node. The registry is asked with the client's credentials, and
 * its answer is cached for some minutes. A right belongs to a registry, a repository and a digest. Neither a manifest nor
 * another member is evidence of one, because anyone can name another tenant's layer. Only hashes of credentials are kept.
 * Thread-safe.
 */
public final class Grants {
    /** How long a grant is cached, and so how long a revoked right may still work. */
    static final Duration LASTS = RepositoryAccess.LASTS;

    /** How long a repository counts as private. Short, because the refusal may be a temporary error. */
    static final Duration REFUSED = Duration.ofMinutes(1);

    static final int REPOSITORIES_MAX = 1_024;
    private static final int CREDENTIALS_MAX = 4_096;
    private static final int CONTENTS_MAX = 16_384;
    private static final FoldedLog log = FoldedLog.of(Grants.class);

    private final ClientAccess registries;
    private final Consumer<Repository> gives;
    private final RepositoryAccess access;
    private final Map<Repository, Optional<String>> challenges;
    private final Set<Repository> forClients;
    private final Set<Credential> accepted;
    private final Map<Place, Origin.TagAnswer> contents;

    /** Striped locks, so that concurrent requests for the same content share one answer. */
    private final Striped<Lock> turns = Striped.lock(64);

    private record Place(Repository repository, Digest digest) {}

    /** The registry's decision. */
    public sealed interface Answer {
        record Granted(Grant grant) implements Answer {}

        /** @param header the registry's WWW-Authenticate header, which is forwarded to the client */
        record Challenge(String header) implements Answer {}

        record Refused(Reason reason, String detail) implements Answer {}
    }

    /**
     * @param gives called with the repository of each new grant
     * @param access a success of this node's own requests ends a refusal at once
     */
    public Grants(ClientAccess registries, Consumer<Repository> gives, RepositoryAccess access, InstantSource clock) {
        this.registries = registries;
        this.access = access;
        this.gives = gives;
        this.challenges = Caches.map(REPOSITORIES_MAX, LASTS, clock);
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
                        .filter(shown -> accepted.contains(Credential.of(repository, shown)))
                        .isPresent();
    }

    /**
     * Requests access to content that the registry denies to this node. Blocks.
     *
     * @param reference a digest, or a manifest's tag
     * @param authorization the client's Authorization header; a client that sends one is never challenged
     */
    public Answer ask(Repository repository, ContentKind kind, String reference, Optional<String> authorization)
            throws InterruptedException {
        try {
            return authorization.isPresent()
                    ? granted(repository, kind, reference, authorization.get())
                    : challenge(repository, reference);
        } catch (OriginException e) {
            return new Answer.Refused(e.reason(), String.valueOf(e.getMessage()));
        }
    }

    private Answer challenge(Repository repository, String reference) throws OriginException, InterruptedException {
        Optional<Optional<String>> known = Optional.ofNullable(challenges.get(repository));
        Optional<String> challenge = known.isPresent() ? known.get() : registries.challenge(repository, reference);
        if (known.isEmpty()) {
            challenges.put(repository, challenge);
        }
        if (challenge.isPresent()) {
            noteRefusal(repository);
        }
        return challenge
                .<Answer>map(Answer.Challenge::new)
                .orElseGet(() -> new Answer.Refused(
                        Reason.DENIED,
                        repository + " is private, and its registry offers no way"
                                + " to log in that leads through this node"));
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

    private Answer granted(Repository repository, ContentKind kind, String reference, String authorization)
            throws OriginException, InterruptedException {
        Credential credential = Credential.of(repository, authorization);
        Optional<Digest> digest = Digest.tryParse(reference);
        Lock turn = turns.get(List.of(repository, reference));
        turn.lockInterruptibly();
        try {
            Optional<Origin.TagAnswer> known = digest.filter(_ -> accepted.contains(credential))
                    .map(wanted -> contents.get(new Place(repository, wanted)));
            Origin.TagAnswer content =
                    known.isPresent() ? known.get() : registries.find(repository, kind, reference, authorization);
            if (!content.digest().canHave(content.sizeBytes())
                    || !digest.orElse(content.digest()).equals(content.digest())) {
                return new Answer.Refused(
                        Reason.MALFORMED, "the registry sent a wrong digest or size for " + reference);
            }
            if (known.isEmpty()) {
                gives.accept(repository);
                if (!accepted.contains(credential)) {
                    noteRefusal(repository);
                }
                accepted.add(credential);
                contents.put(new Place(repository, content.digest()), content);
            }
            return new Answer.Granted(new Grant(
                    repository, kind, content.digest(), content.mediaType(), content.sizeBytes(), authorization));
        } catch (OriginException.Denied e) {
            accepted.remove(credential);
            log.info("{} denies access to {} with this client's credentials", repository, reference);
            throw e;
        } finally {
            turn.unlock();
        }
    }
}
