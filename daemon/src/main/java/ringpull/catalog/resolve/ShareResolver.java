package ringpull.catalog.resolve;

import ringpull.catalog.image.PullFailed;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Reference;
import ringpull.origin.share.Shares;

/** Resolves a file on a shared file system. The caller has opened it, and has a ticket for the descriptor. The name is not used. */
final class ShareResolver {
    private final Shares shares;

    ShareResolver(Shares shares) {
        this.shares = shares;
    }

    Resolved resolve(Reference.Shared reference, Caller caller) throws PullFailed {
        if (caller.link().isEmpty() || caller.identity() instanceof CallerIdentity.Pod) {
            throw new PullFailed(
                    Reason.NAME_INVALID,
                    "only ringpull pull and mount read a shared file system, and only for their own node");
        }
        return new Resolved.Web(shares.take(caller.link().get().url())
                .orElseThrow(() -> new PullFailed(
                        Reason.FORBIDDEN,
                        "the file was not passed to this daemon; if it was restarted, run the command again")));
    }
}
