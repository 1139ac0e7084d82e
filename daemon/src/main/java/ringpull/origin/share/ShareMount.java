package ringpull.origin.share;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import ringpull.core.files.MountInfo;
import ringpull.host.os.Consistency;

/**
 * The mount that has a share's path. It is read from a mount table, so the share itself may hang or be closed to the daemon.
 *
 * @param device as {@code major:minor}
 * @param type without a version, so that it is equal on all nodes
 */
public record ShareMount(String device, String type, Consistency consistency) {
    /** The unit's sandbox may hide a share, such as /home, from the daemon's own table. */
    private static final List<Path> TABLES = List.of(MountInfo.OWN, Path.of("/proc/1/mountinfo"));

    private static final Pattern MOUNTED_BY_USER = Pattern.compile("(?:^|,)user_id=[1-9]");

    /** Empty unless the share's path is on this device. */
    static Optional<ShareMount> find(Path root, String device) {
        return TABLES.stream()
                .flatMap(table -> in(read(table), root).stream())
                .filter(mount -> mount.device.equals(device))
                .findFirst();
    }

    private static List<MountInfo> read(Path table) {
        try {
            return MountInfo.read(table);
        } catch (IOException e) {
            return List.of(); // /proc may be mounted with hidepid
        }
    }

    /** The last of the deepest mounts at or above the path. Empty if an ordinary user has made it with FUSE. */
    public static Optional<ShareMount> in(List<MountInfo> table, Path root) {
        return table.stream()
                .filter(mount -> mount.point().equals("/") || (root + "/").startsWith(mount.point() + "/"))
                .reduce((earlier, later) ->
                        later.point().length() >= earlier.point().length() ? later : earlier)
                .filter(mount -> !MOUNTED_BY_USER.matcher(mount.options()).find())
                .map(mount -> new ShareMount(
                        mount.device(),
                        mount.type().replaceFirst("\\d+$", ""),
                        Consistency.of(mount.type(), mount.source())));
    }
}
