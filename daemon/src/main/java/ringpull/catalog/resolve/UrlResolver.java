package ringpull.catalog.resolve;

import ringpull.catalog.image.PullFailed;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Reference;
import ringpull.origin.OriginException;

/** Resolves a URL or an object in a bucket. The server decides who gets the file when it is downloaded. */
final class UrlResolver {
    private static final int URL_CHARS_MAX = 8_000;

    private final Catalog.Services services;

    UrlResolver(Catalog.Services services) {
        this.services = services;
    }

    /** The checks apply to the URL that is requested. The reference only names the file. */
    Resolved resolve(Reference reference, Caller caller) throws PullFailed, InterruptedException {
        Caller.Link link = caller.link()
                .orElseThrow(() -> new PullFailed(
                        Reason.NAME_INVALID, "only ringpull pull and mount download from a URL or a bucket"));
        if (link.url().length() > URL_CHARS_MAX) {
            throw new PullFailed(Reason.NAME_INVALID, "a URL has at most " + URL_CHARS_MAX + " characters");
        }
        if (services.signatures().isPresent()) {
            services.signatures().get().admitUrl(link.url());
        }
        try {
            if (caller.identity().isTenant()) {
                services.tenants().get().registries().checkUrl(link.url());
            }

            boolean isTrusted = Reference.parse(reference.text()) instanceof Reference.Bucket && link.isAllowed();
            return new Resolved.Web(services.urls().file(link.file(), isTrusted, link.renewal()));
        } catch (OriginException e) {
            throw new PullFailed(e.reason(), String.valueOf(e.getMessage()));
        }
    }
}
