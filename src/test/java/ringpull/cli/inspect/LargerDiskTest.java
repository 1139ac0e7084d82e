package ringpull.cli.inspect;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.cli.inspect.LargerDisk.Space;
import ringpull.core.files.MountInfo;

class LargerDiskTest {
    private static final long GIB = 1L << 30;
    private static final String STORE = "/var/lib/ringpull/blobs";
    private static final String ROOT = "8:1 / / rw - ext4 /dev/sda1 rw;";
    private static final String POD =
            "0:5 / / ro - overlay overlay rw;8:1 /x /var/lib/ringpull rw - ext4 /dev/sda1 rw;";

    /** Mounts are separated by semicolons, and lack the first two fields of mountinfo. */
    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', textBlock = """
        only the root volume  |        | 0:2 / /proc rw - proc proc rw
        a RAID                | /raid  | 9:0 / /raid rw,noatime shared:3 - xfs /dev/md0 rw,noquota
        a logical volume      | /raid  | 253:0 / /raid rw - ext4 /dev/mapper/vg-data rw
        the most free space   | /huge  | 9:0 / /raid rw - xfs /dev/md0 rw;9:1 / /huge rw - xfs /dev/md1 rw;9:2 / /z rw - xfs /dev/md2 rw
        four times as large   | /four  | 9:0 / /four rw - xfs /dev/md0 rw
        a little larger       |        | 9:0 / /three rw - xfs /dev/md0 rw
        nearly full           |        | 9:0 / /full rw - xfs /dev/md0 rw
        a read-only mount     |        | 9:0 / /raid ro - xfs /dev/md0 rw
        read-only after errors|        | 9:0 / /raid rw - ext4 /dev/md0 ro
        memory                |        | 0:9 / /raid rw - tmpfs tmpfs rw
        an image file         |        | 7:0 / /raid rw - ext4 /dev/loop0 rw
        a disk of Ceph        |        | 252:0 / /raid rw - ext4 /dev/rbd0 rw
        hidden from the unit  |        | 9:0 / /home rw - xfs /dev/md0 rw
        a similar name        | /homes | 9:0 / /homes rw - xfs /dev/md0 rw
        a mounted model       |        | 9:0 /mounts/1 /models rw - xfs /dev/md0 rw
        a Pod's volume        |        | 9:0 / /k/pods/1/volumes/kubernetes.io~csi/v/mount rw - xfs /dev/md0 rw
        a local volume's disk |        | 9:0 / /raid rw - xfs /dev/md0 rw;9:0 / /k/pods/1/volumes/kubernetes.io~local-volume/v rw - xfs /dev/md0 rw
        a folder as a volume  | /raid  | 9:0 / /raid rw - xfs /dev/md0 rw;9:0 /v /k/pods/1/volumes/kubernetes.io~local-volume/v rw - xfs /dev/md0 rw
        NFS                   |        | 0:9 / /hangs rw - nfs4 server:/data rw
        FUSE on a disk        |        | 8:16 / /hangs rw - fuseblk /dev/sdb rw
        below NFS             |        | 0:9 / /hangs rw - nfs4 server:/data rw;9:0 / /hangs/raid rw - xfs /dev/md0 rw
        covered by NFS        |        | 9:0 / /hangs rw - xfs /dev/md0 rw;0:9 / /hangs rw - nfs4 server:/data rw
        not yet automounted   |        | 0:9 / /hangs rw - autofs systemd-1 rw
        automounted           | /raid  | 0:9 / /raid rw - autofs systemd-1 rw;9:0 / /raid rw - xfs /dev/md0 rw
        """)
    void onAHost(String what, String point, String mounts) {
        assertThat(choose(ROOT + mounts, STORE, false).map(disk -> disk.mount().point()))
                .as(what)
                .isEqualTo(Optional.ofNullable(point));
    }

    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', textBlock = """
        kubelet's disk    | /dev/md0 | 9:0 /kubelet/pods/1/etc-hosts /etc/hosts ro - xfs /dev/md0 rw
        containerd's disk | /dev/md0 | 9:0 /containerd/sandboxes/1/hostname /etc/hostname ro - xfs /dev/md0 rw
        a volume          |          | 9:0 / /data rw - xfs /dev/md0 rw
        """)
    void inAPod(String what, String device, String mounts) {
        assertThat(choose(POD + mounts, STORE, true).map(disk -> disk.mount().source()))
                .as(what)
                .isEqualTo(Optional.ofNullable(device));
    }

    @ParameterizedTest
    @CsvSource({"/raid/store", "/hangs/store", "/unreadable"})
    void noHintIfTheStoreIsThereOrItsSizeIsUnknown(String store) {
        String mounts = ROOT + "9:0 / /raid rw - xfs /dev/md0 rw;0:9 / /hangs rw - lustre a@tcp:/b rw";

        assertThat(choose(mounts, store, false)).isEmpty();
    }

    @Test
    void theHintHasTheSizesAndTheSetting() {
        LargerDisk disk =
                choose(ROOT + "9:0 / /raid rw - xfs /dev/md0 rw", STORE, false).orElseThrow();

        assertThat(disk.hint(false)).contains("/raid has 900.0 GiB free", "100.0 GiB in all", "[node] state");
        assertThat(disk.hint(true)).contains("/dev/md0", "the chart's value state");
    }

    private static Optional<LargerDisk> choose(String mounts, String store, boolean pod) {
        String table = "2 1 " + mounts.replace(";", "\n2 1 ");
        return LargerDisk.choose(MountInfo.parse(table), store, pod, LargerDiskTest::spaceOf);
    }

    private static Space spaceOf(String path) {
        assertThat(path).doesNotStartWith("/hangs");
        return switch (path) {
            case "/", STORE -> new Space(100 * GIB, 50 * GIB);
            case "/three" -> new Space(399 * GIB, 399 * GIB);
            case "/four" -> new Space(400 * GIB, 101 * GIB);
            case "/full" -> new Space(1_000 * GIB, 100 * GIB);
            case "/huge" -> new Space(1_000 * GIB, 950 * GIB);
            case "/unreadable" -> new Space(0, 0);
            default -> new Space(1_000 * GIB, 900 * GIB);
        };
    }
}
