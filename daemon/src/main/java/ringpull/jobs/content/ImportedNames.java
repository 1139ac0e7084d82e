package ringpull.jobs.content;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Optional;
import ringpull.cluster.records.SharedRecords;
import ringpull.core.blob.ImageName;
import ringpull.host.containerd.ContainerdBlob;
import ringpull.store.BlobStore;
import ringpull.store.TagRecords;
import ringpull.store.TagRecords.TagRecord;

/**
 * Records the tags of images that were imported into containerd from files. These records are served like cached
 * registry responses while the registry is unreachable. Often that registry does not exist at all. Their digests need no registry.
 */
final class ImportedNames {
    /** The age at which a record is refreshed. */
    private static final Duration FRESH = Duration.ofHours(1);

    private final BlobStore store;
    private final TagRecords records;
    private final SharedRecords shared;
    private final Duration staleMax;
    private final InstantSource clock;

    /** @param staleMax maximum age of a record that is served */
    ImportedNames(BlobStore store, TagRecords records, SharedRecords shared, Duration staleMax, InstantSource clock) {
        this.store = store;
        this.records = records;
        this.shared = shared;
        this.staleMax = staleMax;
        this.clock = clock;
    }

    /** Records the tags of an image that is complete on this node. */
    void note(ContainerdBlob image) {
        if (!image.sources().isEmpty()) {
            return; // the image came from a registry
        }
        for (String name : image.names()) {
            try {
                ImageName tag = ImageName.parse(name);
                announce(
                        TagRecords.imported(
                                new ImageName(tag.source(), image.digest().toString())),
                        image);
                if (ImageName.isTag(tag.reference()) && !staleMax.isZero()) {
                    record(tag, image);
                    announce(TagRecords.imported(tag), image);
                }
            } catch (IllegalArgumentException e) {
                // containerd accepts names that are not valid image references.
            }
        }
    }

    private void announce(ImageName key, ContainerdBlob image) {
        if (!shared.own(key).map(SharedRecords.Found::digest).equals(Optional.of(image.digest()))) {
            shared.put(key, image.digest(), "", image.sizeBytes());
        }
    }

    private void record(ImageName tag, ContainerdBlob image) {
        Instant now = clock.instant();
        Optional<TagRecord> known =
                records.find(tag).filter(record -> !record.verdict().isRefusal());
        Duration age =
                known.map(record -> Duration.between(record.resolvedAt(), now)).orElse(staleMax.plus(staleMax));
        boolean isSame = known.map(TagRecord::digest).equals(Optional.of(image.digest()));
        if (age.compareTo(staleMax) > 0 || (isSame && age.compareTo(FRESH) > 0)) {
            String mediaType =
                    store.find(image.digest()).map(blob -> blob.mediaType()).orElse("");
            records.record(tag, new TagRecord(image.digest(), mediaType, image.sizeBytes(), now));
        }
    }
}
