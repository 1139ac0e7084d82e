package ringpull.catalog.grant;

import java.time.Duration;
import java.time.InstantSource;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.stream.Stream;
import ringpull.catalog.tag.RepositoryAccess;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.limits.FoldedLog;
import ringpull.origin.ClientAccess;
import ringpull.origin.ClientContent;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;

/**
 * Who may read what a registry does not give to this node: the registry is asked once with what a client shows, and its word
 * counts for some minutes. A right belongs to a registry, a repository and a digest. Neither a manifest nor another member proves
 * one, because anybody can name somebody else's layer. Credentials are remembered as hashes. For any thread.
 */
public final class Grants {
    /** After this time a right that was taken away is gone here, too. */
    static final Duration LASTS = RepositoryAccess.LASTS;

    /** A registry that refuses this node may do so by mistake, and for a moment. */
    static final Duration REFUSED = Duration.ofMinutes(1);

    static final int REPOSITORIES_MAX = 1_024;
    private static final int CREDENTIALS_MAX = 4_096;
    private static final int CONTENTS_MAX = 16_384;
    private static final FoldedLog log = FoldedLog.of(Grants.class);

    private final ClientAccess registries;
    private final Consumer<Repository> gives;
    private final RepositoryAccess access;
    private final Recent<Repository, Optional<String>> challenges;
    private final Recent<Repository, Boolean> forClients;
    private final Recent<Credential, Boolean> accepted;
    private final Recent<Place, Origin.TagAnswer> contents;

    /** So that who asks for the same at the same time shares one answer; others may have to wait, too. */
    private final ReentrantLock[] turns =
            Stream.generate(ReentrantLock::new).limit(64).toArray(ReentrantLock[]::new);

    private record Place(Repository repository, Digest digest) {}

    /** What the registry says. */
    public sealed interface Answer {
        record Granted(Grant grant) implements Answer {}

        /** @param header for the client to answer, as the registry wrote it */
        record Challenge(String header) implements Answer {}

        /** @param reason one word, a metric's label */
        record Refused(String reason, String detail) implements Answer {}
    }

    /** @param gives hears of each repository of which a client was granted something */
    public Grants(ClientAccess registries, Consumer<Repository> gives, InstantSource clock) {
        this(registries, gives, RepositoryAccess.alone(clock), clock);
    }

    /** @param access a success of this node's own requests ends a refusal at once */
    public Grants(ClientAccess registries, Consumer<Repository> gives, RepositoryAccess access, InstantSource clock) {
        this.registries = registries;
        this.access = access;
        this.gives = gives;
        this.challenges = new Recent<>(REPOSITORIES_MAX, LASTS, clock);
        this.forClients = new Recent<>(REPOSITORIES_MAX, REFUSED, clock);
        this.accepted = new Recent<>(CREDENTIALS_MAX, LASTS, clock);
        this.contents = new Recent<>(CONTENTS_MAX, LASTS, clock);
    }

    /** Whether the registry gave nothing of it to this node lately, and may give it to clients, or has given it to this one. */
    public boolean isPrivate(Repository repository, Optional<String> authorization) {
        return (forClients.find(repository).isPresent() && access.status(repository) != RepositoryAccess.Status.ALLOWED)
                || authorization
                        .flatMap(shown -> accepted.find(Credential.of(repository, shown)))
                        .isPresent();
    }

    /**
     * Asks for content that the registry does not give to this node. Blocks.
     *
     * @param reference a digest; of a manifest also a tag
     * @param authorization what the client shows; who shows something is never asked for more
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
        Optional<Optional<String>> known = challenges.find(repository);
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
                        "denied",
                        repository + " is private, and its registry offers no way"
                                + " to log in that leads through this node"));
    }

    /** Where granted content is downloaded, so that a refusal there counts too. */
    public ClientContent downloads() {
        return new ClientDownloads(registries, this);
    }

    /** Never extends the time: otherwise a steady stream of clients would keep this node from asking the registry again. */
    private void noteRefusal(Repository repository) {
        if (forClients.find(repository).isEmpty()) {
            forClients.put(repository, Boolean.TRUE);
        }
    }

    /** Ends the rights of a credential that the registry has refused, until it accepts it again. */
    void refused(Repository repository, String authorization) {
        accepted.forget(Credential.of(repository, authorization));
    }

    private Answer granted(Repository repository, ContentKind kind, String reference, String authorization)
            throws OriginException, InterruptedException {
        Credential credential = Credential.of(repository, authorization);
        Optional<Digest> digest = Digest.tryParse(reference);
        ReentrantLock turn = turns[Math.floorMod(31 * repository.hashCode() + reference.hashCode(), turns.length)];
        turn.lockInterruptibly();
        try {
            Optional<Origin.TagAnswer> known = accepted.find(credential)
                    .flatMap(_ -> digest)
                    .flatMap(wanted -> contents.find(new Place(repository, wanted)));
            Origin.TagAnswer content =
                    known.isPresent() ? known.get() : registries.find(repository, kind, reference, authorization);
            if (!content.digest().canHave(content.sizeBytes())
                    || !digest.orElse(content.digest()).equals(content.digest())) {
                return new Answer.Refused("malformed", "the registry has something else under " + reference);
            }
            if (known.isEmpty()) {
                gives.accept(repository);
                if (accepted.find(credential).isEmpty()) {
                    noteRefusal(repository);
                }
                accepted.put(credential, Boolean.TRUE);
                contents.put(new Place(repository, content.digest()), content);
            }
            return new Answer.Granted(new Grant(repository, kind, content, authorization));
        } catch (OriginException.Denied e) {
            refused(repository, authorization);
            log.info("{} gives {} to no client with these credentials", repository, reference);
            throw e;
        } finally {
            turn.unlock();
        }
    }
}
