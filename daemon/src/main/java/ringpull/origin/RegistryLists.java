package ringpull.origin;

import java.util.Optional;
import ringpull.core.blob.Repository;

/**
 * A repository's lists of tags and of referrers, such as signatures. They are forwarded page by page. Blocks; called on virtual
 * threads.
 */
public interface RegistryLists {
    /**
     * Reads one page.
     *
     * @param list the path after the repository's, with its query: {@code tags/list?n=100}
     */
    Page page(Repository repository, String list) throws OriginException, InterruptedException;

    /**
     * One page of a list.
     *
     * @param next the query for the next page; empty on the last one
     * @param filters the value of OCI-Filters-Applied
     */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    record Page(byte[] json, String mediaType, Optional<String> next, Optional<String> filters) {}
}
