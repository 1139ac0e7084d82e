package ringpull.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** An ext4 file system on a loop device, whose backing file is on a {@link FileServer}. It has its own dirty page limit. */
final class SlowDisk {
    /** A loop device keeps its limits if the run is killed, so this is one that no other program is likely to get. */
    private static final String DEVICE = "loop250";

    private static final Path SYSFS = Path.of("/sys/block", DEVICE);
    private static final int SECTORS_READ = 2;
    private static final int SECTORS_WRITTEN = 6;
    private static final double SECTORS_PER_MIB = 2_048;

    final Path point;

    private final Run run;

    SlowDisk(Run run, long bytes, long bytesPerSecond, long dirtyBytes, Started started)
            throws IOException, InterruptedException {
        this.run = run;
        point = Files.createDirectory(run.file("disk"));
        FileServer.start(run, run.file("fast"), run.file("slow"), Math.round(bytesPerSecond * 8 / 1e6), "rw");
        // Lazy initialisation would write during the pulls.
        run.seconds(
                "mkfs.ext4",
                "-q",
                "-b4096",
                "-Elazy_itable_init=0,lazy_journal_init=0",
                run.file("fast/image").toString(),
                (bytes >> 20) + "m");
        run.seconds("losetup", "/dev/" + DEVICE, run.file("slow/image").toString());
        try {
            run.seconds("mount", "/dev/" + DEVICE, point.toString());
        } finally {
            run.seconds("losetup", "--detach", "/dev/" + DEVICE); // takes effect when it is unmounted
        }
        started.add(() -> run.seconds("umount", point.toString()));
        started.add(SlowDisk::unlimitDirty);
        limitDirty(dirtyBytes);
    }

    /** By default, a device's share of the machine's limit follows its recent writes, and so differs from pull to pull. */
    private static void limitDirty(long bytes) throws IOException {
        try {
            unlimitDirty();
            set("max_bytes", bytes);
            set("min_bytes", bytes);
            set("strict_limit", 1);
        } catch (IOException e) {
            throw new IOException(
                    "cannot limit the disk's dirty pages, which needs Linux 6.2, and a --dirty below the machine's"
                            + " limit: "
                            + e,
                    e);
        }
    }

    private static void unlimitDirty() throws IOException {
        set("min_ratio", 0);
        set("max_ratio", 100);
        set("strict_limit", 0);
    }

    private static void set(String name, long value) throws IOException {
        Files.writeString(SYSFS.resolve("bdi").resolve(name), Long.toString(value));
    }

    /** Writes all dirty pages to the device, and returns the seconds that this takes. */
    double flush() throws IOException, InterruptedException {
        return run.seconds("sync", "-f", point.toString());
    }

    double readMib() throws IOException {
        return mib(SECTORS_READ);
    }

    double writtenMib() throws IOException {
        return mib(SECTORS_WRITTEN);
    }

    private static double mib(int column) throws IOException {
        return Long.parseLong(Files.readString(SYSFS.resolve("stat")).strip().split(" +", -1)[column])
                / SECTORS_PER_MIB;
    }
}
