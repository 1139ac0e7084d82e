package ringpull.catalog.publish;

import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import ringpull.catalog.publish.record.NameRecord;
import ringpull.catalog.publish.record.NameVersion;
import ringpull.core.blob.Digest;
import ringpull.core.limits.FoldedLog;
import ringpull.store.FileBlobStore;

/** Marks deltas and old versions for eviction. They end as some node's last copy, but are not worth keeping for that. */
final class OldVersions {
    private static final FoldedLog log = FoldedLog.of(OldVersions.class);

    /** Enough for a node that has followed the name since its start. */
    static final int RECENT = 4;

    private OldVersions() {}

    /** Marks the most recent versions that are stored, except the previous one, which is still a base. */
    static void supersede(FileBlobStore store, NameRecord record, int versionsMax) {
        Set<Digest> old = new HashSet<>();
        record.deltas().forEach(delta -> old.add(Digest.parse(delta.getDeltaDigest())));
        List<Digest> stored = record.versions().stream()
                .skip(1)
                .map(NameVersion::root)
                .filter(root -> store.summary(root).isPresent())
                .limit(versionsMax)
                .toList();
        stored.stream().skip(1).forEach(root -> old.addAll(blobs(store, record, root)));
        stored.stream().limit(1).forEach(root -> blobs(store, record, root).forEach(old::remove));
        supersede(store, record, old);
    }

    /** Marks these blobs, unless the current version has them. */
    static void supersede(FileBlobStore store, NameRecord record, Set<Digest> blobs) {
        Set<Digest> current = new HashSet<>();
        record.current().ifPresent(version -> current.addAll(blobs(store, record, version.root())));
        store.evictions()
                .supersede(
                        blobs.stream().filter(blob -> !current.contains(blob)).toList());
        store.evictions().reinstate(current);
    }

    private static List<Digest> blobs(FileBlobStore store, NameRecord record, Digest root) {
        try {
            return ManifestContents.digests(store, root);
        } catch (IOException e) {
            log.warn("cannot read a version of {}: {}", record.name(), e.toString());
            return List.of();
        }
    }
}
