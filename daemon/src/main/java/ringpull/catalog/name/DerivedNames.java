package ringpull.catalog.name;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.catalog.name.NameBatch.Root;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.FoldedLog;
import ringpull.core.manifest.ManifestType;
import ringpull.store.BlobSummary;
import ringpull.store.FileBlobStore;
import ringpull.store.StoredBlob;
import ringpull.store.TagRecords;

/**
 * Derives names for blobs that have none: from the recorded tags, then from the sources of manifests and of models' files. Release 0.1.0
 * recorded no names, and a crash loses the latest ones.
 */
public final class DerivedNames {
    private static final FoldedLog log = FoldedLog.of(DerivedNames.class);

    /** Limit of blobs for which a name is derived after a start. */
    private static final int BLOBS_MAX = 65_536;

    /** The prefix of the media types under which the hub's answers are stored. */
    private static final String OWN_MEDIA_TYPES = "application/vnd.ringpull.";

    private static final Pattern COMMIT = Pattern.compile("[0-9a-f]{40}|[0-9a-f]{64}");

    private final FileBlobStore store;
    private final NameBatch batch;
    private final Map<Digest, StoredBlob> unnamed = new HashMap<>();

    /** The manifests of the images that were already considered. */
    private final Set<Digest> covered = new HashSet<>();

    private DerivedNames(FileBlobStore store, NameBatch batch, Stream<BlobSummary> blobs) {
        this.store = store;
        this.batch = batch;
        blobs.limit(BLOBS_MAX)
                .flatMap(blob -> store.find(blob.digest()).stream())
                .forEach(blob -> unnamed.put(blob.digest(), blob));
    }

    /** Names the blobs of a store that has no names at all. */
    public static void migrate(FileBlobStore store, InstantSource clock) {
        try {
            if (store.names().isEmpty()) {
                var _ = record(store, clock, new Holdings(store).unnamed());
            }
        } catch (IOException | UncheckedIOException e) {
            // The node can serve without names, and the first listing tries again.
            log.warn("cannot name the stored content: {}", e.toString());
        }
    }

    /** Records the names of these blobs, and returns their number. */
    static int record(FileBlobStore store, InstantSource clock, Stream<BlobSummary> unnamed) throws IOException {
        NameBatch batch = new NameBatch(store, clock);
        DerivedNames names = new DerivedNames(store, batch, unnamed);
        names.fromTags();
        names.fromSources();
        return batch.write();
    }

    private void fromTags() throws IOException {
        for (Map.Entry<ImageName, TagRecords.TagRecord> record :
                store.tags().all().entrySet()) {
            ImageName tag = record.getKey();
            Digest manifest = record.getValue().digest();
            if (tag.source() instanceof Repository
                    && ImageName.isTag(tag.reference())
                    && unnamed.containsKey(manifest)) {
                name(new Root(tag.toString(), tag.source(), manifest));
            }
        }
    }

    private void fromSources() throws IOException {
        // Resolving a model stores its small and text files, also if the model is then refused.
        Set<NameBatch.Key> models = unnamed.values().stream()
                .filter(blob ->
                        blob.sizeBytes() > Chunk.SIZE_BYTES && !blob.mediaType().startsWith("text/"))
                .flatMap(blob -> blob.sources().stream())
                .flatMap(wireName -> Source.ofWire(wireName).flatMap(NameBatch::modelKey).stream())
                .collect(Collectors.toSet());
        // An index comes before the manifests that it lists.
        for (StoredBlob blob : unnamed.values().stream()
                .filter(found -> !found.digest().isPrivate())
                .sorted(Comparator.comparing(found -> !ManifestType.isIndex(found.mediaType())))
                .toList()) {
            name(blob, models);
        }
    }

    private void name(StoredBlob blob, Set<NameBatch.Key> models) throws IOException {
        boolean isManifest = ManifestType.isExact(blob.mediaType());
        for (String wireName : blob.sources()) {
            if (isManifest && !covered.contains(blob.digest())) {
                Source source = Source.ofWire(wireName).orElse(Source.RING_ONLY);
                name(new Root(new ImageName(source, blob.digest().toString()).toString(), source, blob.digest()));
            } else if (wireName.startsWith(Source.Hub.HOST) && !blob.mediaType().startsWith(OWN_MEDIA_TYPES)) {
                // Files are downloaded by commit. What is stored under a branch is a response of the hub.
                Source.ofWire(wireName)
                        .filter(source -> NameBatch.modelKey(source)
                                .filter(key -> COMMIT.matcher(key.version()).matches() && models.contains(key))
                                .isPresent())
                        .ifPresent(source -> batch.addFile(source, blob.digest(), blob.sizeBytes()));
            }
        }
    }

    /** The home of a tag has manifests of images that it never pulled, so an image needs a blob besides its manifests. */
    private void name(Root root) throws IOException {
        StoredParts image = new StoredParts(store, root.source(), root.digest());
        covered.addAll(image.manifests());
        if (image.parts().stream()
                .anyMatch(part -> !image.manifests().contains(part.digest()) && unnamed.containsKey(part.digest()))) {
            image.parts().forEach(part -> batch.add(root.key(), part));
        }
    }
}
