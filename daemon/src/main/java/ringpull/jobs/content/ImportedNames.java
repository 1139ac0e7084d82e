package ringpull.jobs.content;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Optional;
import ringpull.core.blob.ImageName;
import ringpull.host.containerd.ContainerdBlob;
import ringpull.store.BlobStore;
import ringpull.store.NameMarks;
import ringpull.store.TagRecords;
import ringpull.store.TagRecords.TagRecord;

/**
 * What the names of images mean that came to containerd as files. Where their registry cannot be reached, and often there is none,
 * this stands in for what it would say, as its earlier answers do.
 */
final class ImportedNames {
    /** How old a record becomes before it is written anew. */
    private static final Duration FRESH = Duration.ofHours(1);

    private final BlobStore store;
    private final TagRecords records;
    private final Duration staleMax;
    private final InstantSource clock;

    /** @param staleMax how old a record may be that stands in */
    ImportedNames(BlobStore store, TagRecords records, Duration staleMax, InstantSource clock) {
        this.store = store;
        this.records = records;
        this.staleMax = staleMax;
        this.clock = clock;
    }

    /** Takes note of the names of an image that is complete here. */
    void note(ContainerdBlob image) throws IOException {
        if (!image.sources().isEmpty() || staleMax.isZero()) {
            return; // a registry has said what they mean
        }
        for (String name : image.names()) {
            try {
                ImageName tag = ImageName.parse(name);
                if (ImageName.isTag(tag.reference())) {
                    record(tag, image);
                    NameMarks.keep(store, tag);
                }
            } catch (IllegalArgumentException e) {
                // containerd takes names that no client asks a registry for.
            }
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
