package ringpull.store;

import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.store.TagRecords.TagRecord;

/**
 * Releases 0.3.0 to 0.5.0 recorded the restart points of each unpacked layer. Nothing reads those records, and they would displace
 * other shared ones, so this step removes them. Their blobs are left to eviction.
 */
final class PointRecords implements Migrations.Step {
    private static final String REFERENCE = "points1";

    private final Index index;

    PointRecords(Index index) {
        this.index = index;
    }

    @Override
    public Index.Contents run(Index.Contents before) throws IOException {
        Map<ImageName, TagRecord> tags = new HashMap<>(before.tags());
        for (ImageName key : before.tags().keySet()) {
            if (key.source() instanceof Source.Url && key.reference().equals(REFERENCE)) {
                tags.remove(key);
                index.removeTag(key);
            }
        }
        return new Index.Contents(before.blobs(), before.partials(), tags);
    }
}
