package ringpull.api.admin;

import java.util.List;
import java.util.function.Supplier;
import ringpull.catalog.tag.OutageTags;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.store.NamedContent;
import ringpull.v1.ListEntry;
import ringpull.v1.PodVolume;

/**
 * Adds to the rows of this node's listing what the store does not know.
 *
 * @param volumes as the CSI driver has last reported them
 */
public record RowDetails(OutageTags tags, Supplier<List<PodVolume>> volumes) {
    static final String PINNED = "pinned";
    static final String RECORDED = "recorded";
    static final String NONE = "none";

    ListEntry.Builder withPods(ListEntry.Builder row) {
        List<PodVolume> all = volumes.get();
        row.getMountPointsList().forEach(point -> MountListing.find(point, all).ifPresent(row::addVolumes));
        return row;
    }

    ListEntry.Builder withOutage(ListEntry.Builder row) {
        if (!row.getKind().equals(NamedContent.Kind.IMAGE.toString())) {
            return row;
        }
        ImageName name;
        Digest root;
        try {
            name = ImageName.parse(row.getName());
            root = Digest.parse(row.getVersion());
        } catch (IllegalArgumentException e) {
            return row; // no registry has such a name
        }
        if (!ImageName.isTag(name.reference())) {
            return row;
        }
        row.setOutage(NONE);
        if (!row.getPrivate()) {
            tags.recordedUntil(name, root)
                    .ifPresent(end -> row.setOutage(RECORDED).setOutageUntilMs(end.toEpochMilli()));
            if (row.getPinnedByCount() > 0 && row.getComplete() && tags.followsPin(name, root)) {
                row.setOutage(PINNED);
            }
        }
        return row;
    }
}
