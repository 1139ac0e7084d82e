package ringpull.cli.inspect;

import java.io.File;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import ringpull.cli.common.Text;
import ringpull.core.files.MountInfo;
import ringpull.core.text.SafeText;

/**
 * A local disk that is much larger than the store's. The command looks for it, because the daemon's unit makes all other mounts read-only.
 *
 * @param storeBytes the size of the store's file system
 */
record LargerDisk(MountInfo mount, Space space, long storeBytes) {
    private static final int TIMES_MIN = 4;

    private static final Pattern DISK_TYPES = Pattern.compile("ext[234]|xfs|btrfs|f2fs");
    private static final Pattern OTHER_LOCAL_TYPES = Pattern.compile("zfs|tmpfs|rootfs|overlay");

    /** Excludes the devices that are a file, memory or a network service. */
    private static final Pattern DISKS = Pattern.compile("/dev/(?!loop|z?ram|nbd|rbd|drbd).+");

    /** The daemon's unit hides the first five, and the others have temporary and removable disks. */
    private static final Pattern UNSUITABLE_POINTS =
            Pattern.compile("(?s)/(?:home|root|tmp|var/tmp|run|media)(?:/.*)?");

    /** kubelet has this in the mount point of every volume. */
    private static final String VOLUME = "/kubernetes.io";

    /** A Pod sees the node's disks only through these files, which come from the directories of kubelet and of containerd. */
    private static final Set<String> NODE_FILES = Set.of("/etc/hosts", "/etc/hostname");

    /** Both are 0 if the file system cannot be examined. */
    record Space(long totalBytes, long freeBytes) {
        static Space of(String path) {
            File file = new File(path);
            return new Space(file.getTotalSpace(), file.getUsableSpace());
        }
    }

    static Optional<LargerDisk> find(String store, boolean pod) {
        try {
            return choose(MountInfo.read(MountInfo.OWN), store, pod, Space::of);
        } catch (IOException e) {
            return Optional.empty(); // /proc is not mounted
        }
    }

    /**
     * Chooses the disk with the most free space. More must be free there than the store's whole disk has.
     *
     * @param spaceOf is never called with a path that leads through a network or FUSE mount, because that call may hang
     */
    static Optional<LargerDisk> choose(
            List<MountInfo> table, String store, boolean pod, Function<String, Space> spaceOf) {
        Map<String, MountInfo> uppermost = new TreeMap<>();
        table.forEach(mount -> uppermost.put(mount.point(), mount));
        List<String> mayHang = uppermost.values().stream()
                .filter(mount -> !DISK_TYPES.matcher(mount.type()).matches()
                        && !OTHER_LOCAL_TYPES.matcher(mount.type()).matches())
                .map(MountInfo::point)
                .toList();
        long storeBytes = isBelow(store, mayHang) ? 0 : spaceOf.apply(store).totalBytes();
        if (storeBytes == 0) {
            return Optional.empty();
        }
        Set<String> volumes = table.stream()
                .filter(mount -> isWhole(mount) && mount.point().contains(VOLUME))
                .map(MountInfo::device)
                .collect(Collectors.toSet());
        return uppermost.values().stream()
                .filter(mount -> isWritableDisk(mount) && !volumes.contains(mount.device()))
                .filter(mount -> pod ? NODE_FILES.contains(mount.point()) : suitsTheUnit(mount))
                .filter(mount -> !isBelow(mount.point(), mayHang))
                .map(mount -> new LargerDisk(mount, spaceOf.apply(mount.point()), storeBytes))
                .filter(disk ->
                        disk.space.totalBytes() / TIMES_MIN >= storeBytes && disk.space.freeBytes() > storeBytes)
                .max(Comparator.comparingLong(disk -> disk.space.freeBytes()));
    }

    private static boolean isBelow(String path, List<String> points) {
        return points.stream().anyMatch(point -> point.equals("/") || (path + "/").startsWith(point + "/"));
    }

    private static boolean isWritableDisk(MountInfo mount) {
        return DISK_TYPES.matcher(mount.type()).matches()
                && DISKS.matcher(mount.source()).matches()
                && mount.options().startsWith("rw");
    }

    private static boolean suitsTheUnit(MountInfo mount) {
        return isWhole(mount)
                && !mount.readOnly()
                && !UNSUITABLE_POINTS.matcher(mount.point()).matches();
    }

    /** False for the bind mount of a folder, such as Ringpull's own mounts. */
    private static boolean isWhole(MountInfo mount) {
        return mount.root().equals("/");
    }

    /** A Pod knows the disk's device, but not where the node has mounted it. */
    String hint(boolean pod) {
        return (pod ? "the node's " + SafeText.line(mount.source()) : SafeText.line(mount.point())) + " has "
                + Text.bytes(space.freeBytes()) + " free, and the store's disk has " + Text.bytes(storeBytes)
                + " in all. To move the store there, set "
                + (pod
                        ? "the chart's value state: docs/reference/helm-chart.md#put-the-store-on-another-disk"
                        : "[node] state: docs/guide/hosts.md#give-the-store-enough-space");
    }
}
