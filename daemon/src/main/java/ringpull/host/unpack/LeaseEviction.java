package ringpull.host.unpack;

import java.io.IOException;
import java.nio.file.FileStore;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;
import ringpull.core.limits.Tasks;
import ringpull.host.containerd.Snapshotter;
import ringpull.host.containerd.Snapshotter.Lease;

/** Releases kept snapshots when containerd's disk is short of space, because kubelet cannot. The oldest pull goes first. Thread-safe. */
final class LeaseEviction {
    private static final Logger log = LoggerFactory.getLogger(LeaseEviction.class);

    /** Below this share of the minimum of free space, kubelet is evidently not removing images. */
    private static final double KUBELET_OVERDUE = 0.75;

    private final UnpackerServer.Settings settings;
    private final String namespace;

    /** Until it ends, the free space does not yet show the last release. */
    private Future<?> collection = CompletableFuture.completedFuture(true);

    LeaseEviction(UnpackerServer.Settings settings) {
        this.settings = settings;
        this.namespace = settings.keepNamespace();
    }

    /**
     * Releases the unused snapshots of pulls until an image can reserve this many bytes.
     *
     * @param since pulls from this time on stay
     * @param isOptional whether nothing is written unless it fits. Otherwise containerd will need whatever can be freed
     * @return false while snapshots are being deleted, so that the caller must ask again
     */
    synchronized boolean makeSpace(
            Snapshotter containerd, ImageCommit image, long bytes, Instant since, boolean isOptional)
            throws IOException {
        if (!collection.isDone()) {
            return false;
        }
        long lackingBytes = image.lackingBytes(bytes);
        List<Lease> older = kept(containerd).stream()
                .filter(lease -> Leases.isOfPull(lease) && lease.created().isBefore(since))
                .toList();
        if (lackingBytes <= 0 || older.isEmpty()) {
            return true;
        }
        SnapshotUsers.Choice choice = new SnapshotUsers(containerd, namespace).choose(older, lackingBytes);
        if (choice.leases().isEmpty() || (isOptional && choice.bytes() < lackingBytes)) {
            return true;
        }
        release(containerd, choice.leases());
        return false;
    }

    /** Restores the minimum of free space. Pinned images go last, and stay while kubelet has enough unused images to remove. */
    synchronized void relieve(Snapshotter containerd, FileStore disk) throws IOException {
        if (!collection.isDone()) {
            return;
        }
        long freeBytes = disk.getUsableSpace();
        long lackingBytes = settings.freeBytesMin(disk) + 1 - freeBytes;
        List<Lease> all = lackingBytes > 0 ? kept(containerd) : List.of();
        if (all.isEmpty()) {
            return;
        }
        List<Lease> pulls = all.stream().filter(Leases::isOfPull).toList();
        SnapshotUsers users = new SnapshotUsers(containerd, namespace);
        SnapshotUsers.Choice ofPulls = users.choose(pulls, lackingBytes);
        if (ofPulls.bytes() >= lackingBytes) {
            release(containerd, ofPulls.leases());
        } else if (freeBytes + ofPulls.bytes() > KUBELET_OVERDUE * settings.freeBytesMin(disk)
                && freeBytes + ofPulls.bytes() + users.unusedImageBytes(pulls) >= settings.ampleBytes(disk)) {
            release(containerd, pulls);
        } else {
            SnapshotUsers.Choice ofAll = users.choose(all, lackingBytes);
            release(containerd, ofAll.bytes() >= lackingBytes ? ofAll.leases() : all);
        }
    }

    /** The space of the images that no container uses and no pin keeps; 0 if it is under 1 % of the disk. */
    long unusedImageBytes(Snapshotter containerd, FileStore disk) throws IOException {
        List<Lease> pulls = kept(containerd).stream().filter(Leases::isOfPull).toList();
        long bytes = new SnapshotUsers(containerd, namespace).unusedImageBytes(pulls);
        return bytes < disk.getTotalSpace() / 100 ? 0 : bytes;
    }

    /** The leases of keys, in the order in which they give way. */
    private List<Lease> kept(Snapshotter containerd) throws IOException {
        return namespace.isEmpty()
                ? List.of()
                : containerd.leases(namespace).stream()
                        .filter(lease -> Leases.key(lease).isPresent())
                        .sorted(Comparator.comparing((Lease lease) -> !Leases.isOfPull(lease))
                                .thenComparing(Lease::created))
                        .toList();
    }

    private void release(Snapshotter containerd, List<Lease> leases) throws IOException {
        if (leases.isEmpty()) {
            return;
        }
        for (Lease lease : leases) {
            containerd.delete(lease);
        }
        long pulls = leases.stream().filter(Leases::isOfPull).count();
        log.atLevel(pulls == leases.size() ? Level.INFO : Level.WARN)
                .log(
                        "containerd's file system is short of space: released {} pulled and {} pinned images",
                        pulls,
                        leases.size() - pulls);
        collection = Tasks.start("collection", () -> {
            try (Snapshotter own = Snapshotter.open(settings.containerd())) {
                own.collectGarbage(namespace);
            } catch (IOException e) {
                log.warn("containerd has not yet deleted the released snapshots: {}", e.getMessage());
            }
            return true;
        });
    }
}
