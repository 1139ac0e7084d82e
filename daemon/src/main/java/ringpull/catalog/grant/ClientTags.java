package ringpull.catalog.grant;

import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.function.Predicate;
import ringpull.catalog.tag.Tags;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.core.limits.Tasks;

/**
 * Resolves names for clients of the mirror, which can log in. If the registry will probably deny this node's own lookup, the client does
 * not wait for it, and gets the registry's challenge at once. That grants nothing, because the registry then decides with the client's
 * credentials. The lookup continues in the background, so the node notices a repository that has become public. Thread-safe.
 */
public final class ClientTags implements Tags {
    private final Tags tags;
    private final AccessGrants grants;
    private final Predicate<Repository> hasOneEndpoint;

    /** @param hasOneEndpoint whether this node asks only the registry itself. A cache may serve what the registry denies */
    public ClientTags(Tags tags, AccessGrants grants, Predicate<Repository> hasOneEndpoint) {
        this.tags = tags;
        this.grants = grants;
        this.hasOneEndpoint = hasOneEndpoint;
    }

    @Override
    public boolean hasRecord(ImageName name) throws InterruptedException {
        return tags.hasRecord(name);
    }

    @Override
    public TagOutcome despiteLimit(ImageName name, TagOutcome.Unresolved limit) throws InterruptedException {
        return tags.despiteLimit(name, limit);
    }

    @Override
    public Optional<TagOutcome.Unresolved> refusal(ImageName manifest, TagOutcome.Resolved root)
            throws InterruptedException {
        return tags.refusal(manifest, root);
    }

    @Override
    public TagOutcome resolve(ImageName tag, Asker asker) throws InterruptedException {
        // Completed with the first of these: the end of the lookup, or the challenge.
        CompletableFuture<TagOutcome> outcome = new CompletableFuture<>();
        CountDownLatch denialExpected = new CountDownLatch(1);
        Future<Boolean> challenge = Tasks.start("client-challenge", () -> {
            denialExpected.await();
            return hasOneEndpoint.test(tag.repository())
                    && grants.offersLogin(tag.repository(), tag.reference())
                    && outcome.complete(new TagOutcome.Unresolved(
                            Reason.DENIED, "the registry has required a login for " + tag.source()));
        });
        Future<Boolean> lookup = Tasks.start("client-tag", () -> {
            try {
                return outcome.complete(tags.resolve(
                        tag, new Asker(asker.patience(), asker.request(), asker.login(), denialExpected::countDown)));
            } catch (InterruptedException | RuntimeException | Error e) {
                return outcome.completeExceptionally(e);
            }
        });
        try {
            return Tasks.result(outcome, e -> new IllegalStateException("resolving " + tag, e));
        } catch (InterruptedException e) {
            lookup.cancel(true);
            throw e;
        } finally {
            challenge.cancel(true);
        }
    }
}
