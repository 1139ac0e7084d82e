package ringpull.cluster.attest;

import java.time.Duration;
import java.util.Optional;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.OriginVerdict;
import ringpull.core.limits.ResponseWatch;
import ringpull.core.limits.SingleFlight;
import ringpull.origin.OriginException;
import ringpull.origin.PublicContent;
import ringpull.origin.PublicContent.Subject;

/**
 * Decides what is public: exactly the tags and digests that a trusted registry has served in a repository to a request without
 * credentials, from this node or from another member. The subject's home collects those answers, and asks once for all. Thread-safe.
 *
 * <p>The records have no marker in the inventory, because that would double its size. They do not move in a drain.
 */
public final class Attestations implements PublicContent.Observer {
    /** A home shares a refusal of this age as the current one. */
    static final Duration CURRENT = Duration.ofSeconds(1);

    /** A download has many requests. The same answer is recorded and reported once in this time. */
    private static final Duration REPEATED = Duration.ofMinutes(1);

    final AnonymousAnswers answers;
    private final PublicContent registries;
    private final AttestClient homes;
    private final Duration tagStaleMax;
    private final SingleFlight<Subject, Digest, OriginException> asking = new SingleFlight<>(OriginException.class);

    /** @param age the time since the registry answered */
    public record Served(Digest digest, Duration age) {}

    public Attestations(PublicContent registries, AnonymousAnswers answers, AttestClient homes, Duration tagStaleMax) {
        this.registries = registries;
        this.answers = answers;
        this.homes = homes;
        this.tagStaleMax = tagStaleMax;
    }

    /** Asks the registry from this node, with a request that begins now. Blocks. */
    public Digest current(Subject subject) throws OriginException, InterruptedException {
        try {
            Digest digest = registries.findPublic(subject);
            if (!subject.admits(digest)) {
                throw new OriginException.Malformed("the registry sent a wrong digest for " + subject.name());
            }
            record(subject, new Answer(OriginVerdict.FOUND, digest, Duration.ZERO));
            return digest;
        } catch (OriginException e) {
            failed(subject, e);
            throw e;
        }
    }

    /** Returns the digest that the registry has served within this time. A home's refusal or rate limit is verified: its network may be the cause. */
    public Digest confirm(Subject subject, Duration ageMax) throws OriginException, InterruptedException {
        Optional<Answer> known = findServed(subject, ageMax);
        if (known.isEmpty()) {
            AttestClient.Reply reply = askHome(subject, ageMax);
            if (reply.isCurrent() && reply.last().filter(Answer::isServed).isPresent()) {
                known = findServed(subject, Answer.ANY_AGE); // this node may know a later refusal
            }
        }
        return known.isPresent() ? known.get().digest() : askRegistry(subject, ageMax);
    }

    /** For an outage: the last answer that this node or the home knows, unless it is a refusal or too old for a tag. Blocks. */
    public Optional<Served> last(Subject subject) throws InterruptedException {
        return last(subject, ImageName.isTag(subject.reference()) ? tagStaleMax : Answer.ANY_AGE);
    }

    /** The same for a pinned tag. */
    public Optional<Served> lastOfAnyAge(Subject subject) throws InterruptedException {
        return last(subject, Answer.ANY_AGE);
    }

    private Optional<Served> last(Subject subject, Duration ageMax) throws InterruptedException {
        var _ = askHome(subject, Answer.ANY_AGE);
        return findServed(subject, ageMax).map(answer -> new Served(answer.digest(), answer.age()));
    }

    private Optional<Answer> findServed(Subject subject, Duration ageMax) {
        return answers.find(subject).filter(last -> last.isServed() && last.isWithin(ageMax));
    }

    private AttestClient.Reply askHome(Subject subject, Duration ageMax) throws InterruptedException {
        AttestClient.Reply reply = homes.ask(subject, ageMax);
        reply.last().ifPresent(answer -> answers.put(subject, answer));
        return reply;
    }

    Digest askRegistry(Subject subject, Duration ageMax) throws OriginException, InterruptedException {
        return asking.run(subject, () -> {
            Optional<Answer> meanwhile = findServed(subject, ageMax);
            return meanwhile.isPresent() ? meanwhile.get().digest() : current(subject);
        });
    }

    @Override
    public void served(Subject subject, Digest digest) {
        if (subject.admits(digest)
                && findServed(subject, REPEATED)
                        .filter(last -> last.digest().equals(digest))
                        .isEmpty()) {
            record(subject, new Answer(OriginVerdict.FOUND, digest, Duration.ZERO));
        }
    }

    /** The refusal of a blob may come from the registry's storage, so it covers only that blob. So does that of a pull's later manifest. */
    @Override
    public void failed(Subject subject, OriginException failure) {
        if (failure.extent() != OriginException.Extent.NONE) {
            boolean isOfRepository = failure.extent() == OriginException.Extent.REPOSITORY
                    && subject.kind() == ContentKind.MANIFEST
                    && !ResponseWatch.currentRequest().continuesPull();
            record(subject, Answer.refusal(isOfRepository, Duration.ZERO));
        }
    }

    private void record(Subject subject, Answer answer) {
        answers.put(subject, answer);
        homes.report(subject, answer);
    }
}
