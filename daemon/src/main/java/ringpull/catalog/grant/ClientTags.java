package ringpull.catalog.grant;

import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import ringpull.catalog.tag.PinnedTags;
import ringpull.catalog.tag.Tags;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Repository;
import ringpull.core.limits.Tasks;

/**
 * Resolves tags for clients of the mirror, which can log in. If the registry will probably deny this node's own lookup, the client does
 * not wait for it, and gets the registry's challenge at once. That grants nothing, because the registry then decides with the client's
 * credentials. The lookup continues in the background, so the node notices a repository that has become public. Thread-safe.
 */
public final class ClientTags implements Tags {
    private final PinnedTags tags;
    private final AccessGrants grants;
    private final Predicate<Repository> hasOneEndpoint;

    /** @param hasOneEndpoint whether this node asks only the registry itself. A cache may serve what the registry denies */
    public ClientTags(PinnedTags tags, AccessGrants grants, Predicate<Repository> hasOneEndpoint) {
        this.tags = tags;
        this.grants = grants;
        this.hasOneEndpoint = hasOneEndpoint;
    }

    @Override
    public TagOutcome resolve(ImageName tag) throws InterruptedException {
        CountDownLatch news = new CountDownLatch(1);
        AtomicBoolean hasEnded = new AtomicBoolean();
        Future<TagOutcome> lookup = Tasks.start("client-tag", () -> {
            try {
                return tags.resolve(tag, news::countDown);
            } finally {
                hasEnded.set(true);
                news.countDown();
            }
        });
        news.await();
        boolean logsIn = !hasEnded.get()
                && hasOneEndpoint.test(tag.repository())
                && grants.offersLogin(tag.repository(), tag.reference())
                && !hasEnded.get();
        return logsIn
                ? new TagOutcome.Unresolved(Reason.DENIED, "the registry has required a login for " + tag.source())
                : Tasks.result(lookup, e -> new IllegalStateException("resolving " + tag, e));
    }
}
