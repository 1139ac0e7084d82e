package ringpull.catalog.tag;

import java.io.IOException;
import java.nio.ByteBuffer;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.manifest.MalformedManifest;
import ringpull.core.manifest.ManifestJson;
import ringpull.core.manifest.ManifestType;
import ringpull.store.BlobStore;
import ringpull.store.TagRecords;
import ringpull.store.TagRecords.TagRecord;

/**
 * What the store shows about the manifests that a repository has served. A blob's sources do not show it, because a client can request any
 * blob under any name.
 */
public final class ServedManifests {
    private final BlobStore store;
    private final TagRecords records;

    public ServedManifests(BlobStore store, TagRecords records) {
        this.store = store;
        this.records = records;
    }

    /** Records that a repository has served a manifest, unless there is a record. */
    public static void record(TagRecords records, Source repository, Digest manifest) {
        ImageName name = new ImageName(repository, manifest.toString());
        if (repository instanceof Repository && records.find(name).isEmpty()) {
            records.record(name, TagRecord.servedOnce(manifest));
        }
    }

    /** Whether this node has an index that lists the manifest, and that the manifest's repository has served. Reads from the disk. */
    public boolean isInIndex(ImageName manifest) {
        return records.all().entrySet().stream()
                .filter(entry -> entry.getKey().source().equals(manifest.source())
                        && !Verdicts.isTag(entry.getKey())
                        && !entry.getValue().verdict().isRefusal())
                .flatMap(entry -> store.find(entry.getValue().digest()).stream())
                .filter(blob -> blob.sizeBytes() <= ManifestJson.BYTES_MAX
                        && (ManifestType.isIndex(blob.mediaType()) || !ManifestType.isExact(blob.mediaType())))
                .anyMatch(index -> lists(index.digest(), manifest.reference()));
    }

    private boolean lists(Digest index, String manifest) {
        try (BlobFile file = store.inspect(index).orElse(null)) {
            return file != null
                    && ManifestJson.parse(index, ByteBuffer.wrap(file.read()), "")
                            instanceof ManifestJson.Parsed.Index(var children)
                    && children.stream()
                            .anyMatch(child -> child.digest().toString().equals(manifest));
        } catch (IOException | MalformedManifest e) {
            return false;
        }
    }
}
