package ringpull.host.os;

import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.Pattern;
import ringpull.core.files.MountInfo;

/**
 * How reliably a file system shows that a file has changed. See docs/design/access-and-signatures.md.
 *
 * <p>A FUSE client may keep a file's pages while its size and mtime stay. One such node would record old bytes under
 * the new version, for the whole ring. So the daemon reads such a file with {@code O_DIRECT}, because pages that a job
 * has mapped cannot be dropped. A client with a cache of its own, outside the kernel, must return the bytes of the
 * version that {@code statx} reports. NFS keeps old pages while a process on the reading node has the file open for
 * writing.
 */
public enum Consistency {
    /** A change sets the ctime, and invalidates the file's cached pages. */
    COHERENT,

    /** A change is assumed to set the ctime, but this node may keep the old pages. */
    STALE_PAGES,

    /** A file can change while all its attributes stay the same. */
    NO_CTIME;

    private static final Pattern COHERENT_TYPES =
            Pattern.compile("(?:nfs|lustre|gpfs|ceph|ext|xfs|btrfs|zfs|tmpfs|overlay)\\d*");

    private static final Pattern TYPES_WITHOUT_CTIME = Pattern.compile(
            "fuse\\.(?:rclone|s3fs|gcsfuse|goofys|geesefs|mountpoint-s3|blobfuse2?|sshfs)|vfat|msdos|exfat");

    /** @param source the mount's source, which names the program of a FUSE mount without a subtype */
    public static Consistency of(String type, String source) {
        if (TYPES_WITHOUT_CTIME
                .matcher(type.equals("fuse") ? "fuse." + source : type)
                .matches()) {
            return NO_CTIME;
        }
        return COHERENT_TYPES.matcher(type).matches() ? COHERENT : STALE_PAGES;
    }

    /** Drops the pages that may be from an earlier version of the file, unless a process has mapped them. */
    public void dropStalePages(Descriptor file) {
        if (this != COHERENT) {
            file.dropCache();
        }
    }

    /** Finds the consistency of open files in this process's mount table. Used by one thread. */
    public static final class Finder {

        private final Map<String, Consistency> byDevice = new HashMap<>();

        public Consistency of(Descriptor file) throws IOException {
            String device = FileStatus.device(file);
            if (!byDevice.containsKey(device)) { // opening the file may have triggered an automount
                for (MountInfo mount : MountInfo.read(MountInfo.OWN)) {
                    byDevice.put(mount.device(), Consistency.of(mount.type(), mount.source()));
                }
            }
            // The table lacks the devices of Btrfs subvolumes and of an overlay's layers.
            return byDevice.computeIfAbsent(device, _ -> COHERENT);
        }
    }
}
