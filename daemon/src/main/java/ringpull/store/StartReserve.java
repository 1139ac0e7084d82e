package ringpull.store;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.limits.Periodic;
import ringpull.host.os.Disk;

/**
 * Space that lets the daemon start on a full disk. A start unpacks native libraries, rewrites a part of the index, and stores its epoch.
 * The reserve consists of several files, so that it also holds inodes, and can be restored in part. Thread-safe.
 */
public final class StartReserve implements AutoCloseable {
    /** The size of the reserve, which is enough for a start. */
    public static final int MIB = 16;

    private static final Logger log = LoggerFactory.getLogger(StartReserve.class);
    private static final long FILE_BYTES = 1 << 20;

    /** The reserve takes at most one in this many bytes of a tiny disk. */
    private static final int DISK_DIVISOR = 16;

    private static final Duration PERIOD = Duration.ofSeconds(30);

    private final Path folder;
    private final Periodic timer = Periodic.platform("start-reserve");

    private StartReserve(Path folder) {
        this.folder = folder;
    }

    /** Frees the space. Every start does so before its first write, because a disk's figures do not show all of its limits. */
    public static StartReserve release(Path state) {
        StartReserve reserve = new StartReserve(state.resolve("reserve"));
        try {
            for (int number = 0; number < MIB; number++) {
                Files.deleteIfExists(reserve.file(number));
            }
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
            restore();
        }
    }

    private void restore() {
        try {
            if (!Files.isDirectory(folder)) {
                Files.createDirectory(folder);
            }
            for (int number = 0; number < MIB; number++) {
                if (Files.notExists(file(number))
                        && ((number + 1) * FILE_BYTES * DISK_DIVISOR
                                        > folder.toFile().getTotalSpace()
                                || Disk.create(file(number), FILE_BYTES) == Disk.Allocation.FULL)) {
                    return;
                }
            }
        } catch (IOException | LinkageError e) { // a start may have failed because libc's binding cannot be unpacked
            log.debug("cannot reserve space for the next start: {}", e.toString());
        }
    }

    /** Restores the reserve once more, so that a series of failing starts does not use it up. */
    @Override
    public synchronized void close() {
        timer.stop();
        restore();
    }
}
