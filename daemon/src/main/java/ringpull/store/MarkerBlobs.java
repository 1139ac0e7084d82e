package ringpull.store;

import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.NameMark;
import ringpull.core.blob.Repository;
import ringpull.store.TagRecords.TagRecord;

/**
 * Releases up to 0.2.0 marked an imported tag with a blob whose digest is the tag's {@link NameMark}. This step writes the record that
 * says so today. The blob is left to eviction.
 */
final class MarkerBlobs implements Migrations.Step {
    private final Index index;

    MarkerBlobs(Index index) {
        this.index = index;
    }

    @Override
    public Index.Contents run(Index.Contents before) throws IOException {
        Map<ImageName, TagRecord> tags = new HashMap<>(before.tags());
        for (Map.Entry<ImageName, TagRecord> tag : before.tags().entrySet()) {
            ImageName name = tag.getKey();
            Digest marker = NameMark.digest(name);
            if (name.source() instanceof Repository
                    && !tag.getValue().verdict().isRefusal()
                    && before.blobs().has(marker)
                    && isMadeHere(marker)
                    && tags.putIfAbsent(TagRecords.imported(name), tag.getValue()) == null) {
                index.tag(TagRecords.imported(name), tag.getValue());
            }
        }
        return new Index.Contents(before.blobs(), before.partials(), tags);
    }

    /** A client can download or add a blob with the same text, which then has a source. */
    private boolean isMadeHere(Digest marker) throws IOException {
        return index.blob(marker).filter(blob -> blob.sources().isEmpty()).isPresent();
    }
}
