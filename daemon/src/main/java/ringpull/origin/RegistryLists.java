package ringpull.origin;

import java.util.Optional;
import ringpull.core.blob.Repository;

/**
 * The lists that a registry keeps of a repository: its tags, and what refers to a manifest, as signatures do. They are passed on
 * page by page as the registry gives them. Blocks; called on virtual threads.
 */
public interface RegistryLists {
    /**
     * One page.
     *
     * @param list behind the repository's path, with its query: {@code tags/list?n=100}
     */
    Page page(Repository repository, String list) throws OriginException, InterruptedException;

    /**
     * What the registry answered.
     *
     * @param next the query that asks for the next page; empty after the last one
     * @param filters what the registry has sorted out already, as OCI-Filters-Applied says
     */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    record Page(byte[] json, String mediaType, Optional<String> next, Optional<String> filters) {}
}
