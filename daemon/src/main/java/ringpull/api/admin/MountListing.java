package ringpull.api.admin;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import ringpull.core.text.MountPoints;
import ringpull.v1.ListEntry;
import ringpull.v1.ListReply;
import ringpull.v1.ListedMount;
import ringpull.v1.MissedNode;
import ringpull.v1.PodVolume;

/** Turns the listings of nodes into one row for each mount and each Pod's volume. */
final class MountListing {
    /** Limit for all rows, so that no member can exhaust this node's memory. */
    private static final long BYTES_MAX = 24 << 20;

    private final List<ListedMount> rows = new ArrayList<>();
    private long bytes;
    private int total;
    private int nodes;

    void add(String node, ListReply listing) {
        nodes++;
        for (ListEntry entry : listing.getEntriesList()) {
            for (String point : entry.getMountPointsList()) {
                total++;
                if (bytes < BYTES_MAX) {
                    rows.add(row(node, entry, point));
                    bytes += rows.getLast().getSerializedSize();
                }
            }
        }
    }

    private static ListedMount row(String node, ListEntry entry, String point) {
        ListedMount.Builder row = ListedMount.newBuilder()
                .setNode(node)
                .setMountPoint(point)
                .setName(entry.getName())
                .setVersion(entry.getVersion());
        MountPoints.volume(point)
                .ifPresent(volume -> row.setPodUid(volume.podUid()).setVolume(volume.name()));
        find(point, entry.getVolumesList()).ifPresent(volume -> {
            row.setNamespace(volume.getNamespace()).setPod(volume.getPod());
            if (volume.hasWaitedSeconds()) {
                row.setWaitedSeconds(volume.getWaitedSeconds());
            }
        });
        return row.build();
    }

    /** The volume at a mount point. */
    static Optional<PodVolume> find(String point, List<PodVolume> volumes) {
        return MountPoints.volume(point)
                .flatMap(wanted -> volumes.stream()
                        .filter(volume -> volume.getPodUid().equals(wanted.podUid())
                                && volume.getVolume().equals(wanted.name()))
                        .findAny());
    }

    ListReply.Builder reply(List<MissedNode> missed) {
        rows.sort(Comparator.comparing(ListedMount::getName)
                .thenComparing(ListedMount::getVersion)
                .thenComparing(ListedMount::getNode)
                .thenComparing(ListedMount::getNamespace)
                .thenComparing(ListedMount::getPod)
                .thenComparing(ListedMount::getMountPoint));
        return ListReply.newBuilder()
                .addAllMounts(rows)
                .setTotal(total)
                .setSelected(nodes + missed.size())
                .addAllMissed(missed);
    }
}
