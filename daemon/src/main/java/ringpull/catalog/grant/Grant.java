package ringpull.catalog.grant;

import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Repository;
import ringpull.origin.Origin;

/**
 * What a registry gives to one client.
 *
 * @param authorization what the client showed for it; never printed, and kept no longer than its request
 */
public record Grant(Repository repository, ContentKind kind, Origin.TagAnswer content, String authorization) {
    @Override
    public String toString() {
        return "Grant[" + repository + "@" + content.digest() + "]";
    }
}
