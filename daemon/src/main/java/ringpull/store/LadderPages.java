package ringpull.store;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import ringpull.core.blob.Ladder;

/** Reads all pages of a ladder from the index. */
final class LadderPages {
    private LadderPages() {}

    /** One page as the index has it. */
    interface Source {
        Optional<byte[]> page(int page) throws IOException;
    }

    /** The ladder of a blob of this size; empty if a page is missing or has another length than it should. */
    static Optional<List<byte[]>> read(long blobBytes, Source source) throws IOException {
        List<byte[]> pages = new ArrayList<>();
        for (int page = 0; page < Ladder.pageCount(blobBytes); page++) {
            Optional<byte[]> found = source.page(page);
            if (found.isEmpty() || found.get().length != Ladder.pageBytes(page, blobBytes)) {
                return Optional.empty();
            }
            pages.add(found.get());
        }
        return Optional.of(pages);
    }
}
