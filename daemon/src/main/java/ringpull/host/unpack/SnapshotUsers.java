package ringpull.host.unpack;

import com.google.common.collect.HashMultiset;
import com.google.common.collect.Multiset;
import com.google.common.collect.Sets;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import ringpull.host.containerd.Snapshotter;
import ringpull.host.containerd.Snapshotter.Lease;
import ringpull.host.containerd.Snapshotter.Snapshot;

/** What keeps each snapshot of a namespace at one time: containers, images and leases. Not thread-safe. */
final class SnapshotUsers {
    private final Snapshotter containerd;
    private final String namespace;
    private final Map<String, String> parents = new HashMap<>();
    private final Map<Lease, Set<String>> ofLeases = new HashMap<>();
    private final Set<String> ofContainers;
    private final Set<String> ofImages;

    SnapshotUsers(Snapshotter containerd, String namespace) throws IOException {
        this.containerd = containerd;
        this.namespace = namespace;
        List<Snapshot> all = containerd.snapshots(namespace);
        all.forEach(snapshot -> parents.put(snapshot.name(), snapshot.parent()));
        ofContainers = withLower(all.stream()
                .filter(snapshot -> !snapshot.isCommitted())
                .map(Snapshot::name)
                .toList());
        ofImages = withLower(containerd.snapshotsOfImages(namespace));
        for (Lease lease : containerd.leases(namespace)) {
            ofLeases.put(lease, withLower(containerd.snapshotsOf(lease)));
        }
    }

    private Set<String> withLower(List<String> tops) {
        Set<String> all = new HashSet<>();
        for (String top : tops) {
            String next = top;
            while (parents.containsKey(next) && all.add(next)) {
                next = parents.getOrDefault(next, "");
            }
        }
        return all;
    }

    /** The snapshots of containers, and of all leases but these. */
    private Set<String> keptWithout(List<Lease> released) {
        Set<String> kept = new HashSet<>(ofContainers);
        ofLeases.forEach((lease, snapshots) -> {
            if (!released.contains(lease)) {
                kept.addAll(snapshots);
            }
        });
        return kept;
    }

    /** Leases, and the space that their release frees. */
    record Choice(List<Lease> leases, long bytes) {}

    /** Takes leases in this order until they free this many bytes. It skips those whose snapshots would stay anyway. */
    Choice choose(List<Lease> candidates, long bytes) throws IOException {
        Set<String> staying = Sets.union(keptWithout(candidates), ofImages);
        Multiset<String> holders = HashMultiset.create();
        candidates.forEach(lease -> holders.addAll(ofLeases.getOrDefault(lease, Set.of())));
        List<Lease> chosen = new ArrayList<>();
        long freedBytes = 0;
        for (Lease lease : candidates) {
            Set<String> unused = Sets.difference(ofLeases.getOrDefault(lease, Set.of()), staying);
            if (freedBytes < bytes && !unused.isEmpty()) {
                chosen.add(lease);
                unused.forEach(holders::remove);
                freedBytes += sizeBytes(Sets.difference(unused, holders.elementSet()));
            }
        }
        return new Choice(chosen, freedBytes);
    }

    /** The space that kubelet can free by removing images, once these leases are released. */
    long unusedImageBytes(List<Lease> released) throws IOException {
        return sizeBytes(Sets.difference(ofImages, keptWithout(released)));
    }

    private long sizeBytes(Set<String> snapshots) throws IOException {
        long bytes = 0;
        for (String snapshot : snapshots) {
            bytes += containerd.sizeBytes(namespace, snapshot);
        }
        return bytes;
    }
}
