package ringpull.api.page;

import java.time.Instant;
import java.util.List;
import ringpull.api.admin.NodeAdmin;
import ringpull.catalog.name.Holdings;

/**
 * One version of a name, as the page caches it.
 *
 * @param sample has no parts, and only the first blobs of a data set
 * @param isWhole see {@link NodeAdmin#isComplete}
 */
record ListedName(
        Holdings.Entry sample, Instant lastUse, long sizeBytes, long presentBytes, boolean isPrivate, boolean isWhole) {
    private static final int BLOBS_MAX = 10_000;

    static List<ListedName> all(Holdings holdings, NodeAdmin node, Privacy privacy) {
        return holdings.listed()
                .map(entry -> new ListedName(
                        new Holdings.Entry(
                                entry.content().header(), entry.pins(), first(entry.blobs()), first(entry.missing())),
                        holdings.lastUse(entry),
                        entry.sizeBytes(),
                        entry.presentBytes(),
                        privacy.isPrivate(entry),
                        node.isComplete(entry)))
                .toList();
    }

    private static <T> List<T> first(List<T> blobs) {
        return blobs.stream().limit(BLOBS_MAX).toList();
    }
}
