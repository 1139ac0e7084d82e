package ringpull.catalog.grant;

import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Repository;
import ringpull.origin.Origin;

/**
 * One client's right to read one manifest or blob.
 *
 * @param authorization the client's Authorization header; never printed, and kept no longer than its request
 */
public record Grant(Repository repository, ContentKind kind, Origin.TagAnswer content, String authorization) {
    @Override
    public String toString() {
        return "Grant[" + repository + "@" + content.digest() + "]";
    }
}
