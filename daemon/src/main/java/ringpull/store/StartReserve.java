package ringpull.store;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.limits.Periodic;
import ringpull.host.os.Disk;
import ringpull.host.os.NativeLibraries;

/**
 * Space that lets the daemon start on a full disk. A start unpacks native libraries, rewrites a part of the index, and stores its epoch.
 * The reserve consists of several files, so that it also holds inodes, and can be restored in part. Thread-safe.
 *
 * <p>It does not help on a file system that cannot allocate space in advance, such as ZFS, or if another program takes the space during
 * the start. Nor does it help a daemon without root after root has used up ext4's reserved blocks.
 */
public final class StartReserve implements AutoCloseable {
    /** The size of the reserve, which is enough for a start. */
    public static final int MIB = 16;

    private static final Logger log = LoggerFactory.getLogger(StartReserve.class);
    private static final long FILE_BYTES = 1 << 20;
    private static final long LAST_FILE_BYTES = 16 << 10;

    /** The reserve takes at most one in this many bytes of a tiny disk. */
    private static final int DISK_DIVISOR = 16;

    private static final Duration PERIOD = Duration.ofSeconds(30);

    private final Path folder;
    private final StateDisk disk;
    private final Periodic timer = Periodic.platform("start-reserve");

    private StartReserve(Path folder, StateDisk disk) {
        this.disk = disk;
        this.folder = folder;
    }

    /** Frees the space. Every start does so before its first write, because a disk's figures do not show all of its limits. */
    public static StartReserve release(Path state) throws IOException {
        StartReserve reserve = new StartReserve(state.resolve("reserve"), new StateDisk(state));
        try {
            for (int number = 0; number < MIB; number++) {
                Files.deleteIfExists(reserve.file(number));
            }
            NativeLibraries.deleteKept(state);
        } catch (IOException e) {
            log.warn("cannot release the space that is reserved for the start: {}", e.toString());
        }
        return reserve;
    }

    private Path file(int number) {
        return folder.resolve(Integer.toString(number));
    }

    /** Takes back what the start has left before it returns, and the rest once there is space. */
    public void keep() {
        restoreUnlessClosed();
        timer.start(PERIOD, this::restoreUnlessClosed);
    }

    private synchronized void restoreUnlessClosed() {
        if (!timer.isStopped()) {
            restore(FILE_BYTES);
        }
    }

    /** @param fileBytesMin the smallest files with which the rest of a nearly full disk is taken */
    private void restore(long fileBytesMin) {
        try {
            disk.require();
            if (!Files.isDirectory(folder)) {
                Files.createDirectory(folder);
            }
            long files = Math.min(MIB, folder.toFile().getTotalSpace() / DISK_DIVISOR / FILE_BYTES);
            long bytes = FILE_BYTES;
            for (int number = 0; number < files; number++) {
                while (Files.notExists(file(number)) && Disk.create(file(number), bytes) == Disk.Allocation.FULL) {
                    bytes /= 2;
                    if (bytes < fileBytesMin) {
                        return;
                    }
                }
            }
        } catch (IOException | LinkageError e) { // a start may have failed because libc's binding cannot be unpacked
            log.debug("cannot reserve space for the next start: {}", e.toString());
        }
    }

    /** Restores the reserve once more, so that a series of starts does not use it up. Nothing else needs the last bytes now. */
    @Override
    public synchronized void close() {
        timer.stop();
        restore(LAST_FILE_BYTES);
    }
}
