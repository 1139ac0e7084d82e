package ringpull.store;

import java.util.List;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/**
 * How many blobs the store may have now.
 *
 * @param available how many more it can take, if it evicts what it may
 * @param remedy says how to raise the limit
 */
public record BlobLimit(long max, long available, String remedy) {
    static final BlobLimit NONE = new BlobLimit(Long.MAX_VALUE, Long.MAX_VALUE, "");

    String advice() {
        return "the store may have " + max + " blobs, and keeps those that are pinned or have no origin:"
                + " remove content with ringpull rm, or " + remedy;
    }

    /** Reports a store that can take hardly any more blobs. */
    public List<Problem> problems() {
        return available > max / 100
                ? List.of()
                : List.of(new Problem(
                        ProblemType.BLOB_LIMIT, "only " + available + " more blobs fit, because " + advice()));
    }
}
