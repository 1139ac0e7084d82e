package ringpull.store;

import java.io.IOException;
import java.util.HashMap;
import java.util.Iterator;
import java.util.Map;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ManifestJson;
import ringpull.core.manifest.ManifestType;
import ringpull.store.TagRecords.TagRecord;

/**
 * Records which repository has served which manifest, so that its digest still resolves in an outage. Releases up to 0.8.0 kept no such
 * records, and served a digest under any name. So their tags count, and each repository through which a stored manifest was requested.
 */
final class StoredManifests implements Migrations.Step {
    private final Index index;

    StoredManifests(Index index) {
        this.index = index;
    }

    @Override
    public Index.Contents run(Index.Contents before) throws IOException {
        Map<ImageName, TagRecord> tags = new HashMap<>(before.tags());
        for (Map.Entry<ImageName, TagRecord> tag : before.tags().entrySet()) {
            if (ImageName.isTag(tag.getKey().reference())
                    && !tag.getValue().verdict().isRefusal()) {
                add(tags, tag.getKey().source(), tag.getValue().digest());
            }
        }
        Iterator<BlobSummaries.Row> rows = before.blobs().stream(_ -> true)
                .filter(row -> row.sizeBytes() <= ManifestJson.BYTES_MAX
                        && !row.digest().isPrivate())
                .iterator();
        while (rows.hasNext()) {
            StoredBlob blob = index.blob(rows.next().digest()).orElse(null);
            if (blob != null && ManifestType.isExact(blob.mediaType())) {
                for (String source : blob.sources()) {
                    add(tags, Source.ofWire(source).orElse(Source.RING_ONLY), blob.digest());
                }
            }
        }
        return new Index.Contents(before.blobs(), before.partials(), tags);
    }

    private void add(Map<ImageName, TagRecord> tags, Source repository, Digest manifest) throws IOException {
        ImageName name = new ImageName(repository, manifest.toString());
        if (repository instanceof Repository && !tags.containsKey(name)) {
            TagRecord record = TagRecord.servedOnce(manifest);
            tags.put(name, record);
            index.tag(name, record);
        }
    }
}
