package ringpull.host.unpack;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.host.extract.Extractor;

/**
 * The folder for layers that are not committed yet. It is in the snapshotter's directory, which only root can enter. A lock keeps a
 * second unpacker from deleting parts of a layer that this one is about to commit. Thread-safe.
 */
final class Staging implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(Staging.class);
    private static final String FOLDER = "ringpull-staging";
    private static final String LOCK = "lock";

    private @Nullable FileChannel lock;
    private @Nullable Path locked;

    /** Returns an unused path for one image. The first call deletes what an earlier process has left. */
    synchronized Path in(Path snapshotter) throws IOException {
        Path folder = snapshotter.resolve(FOLDER);
        if (!folder.equals(locked) || !Files.exists(folder.resolve(LOCK))) {
            close();
            take(snapshotter, folder);
        }
        return folder.resolve(UUID.randomUUID().toString());
    }

    private void take(Path snapshotter, Path folder) throws IOException {
        if (!Files.isDirectory(snapshotter.resolve("snapshots"))) {
            throw new IOException("the unpacker cannot see containerd's directory " + snapshotter);
        }
        Files.createDirectories(
                folder, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        FileChannel file = FileChannel.open(folder.resolve(LOCK), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
        lock = file;
        if (file.tryLock() == null) {
            throw new IOException("another unpacker uses " + folder);
        }
        try (Stream<Path> entries = Files.list(folder)) {
            for (Path stale : entries.filter(entry -> !entry.endsWith(LOCK)).toList()) {
                Extractor.delete(stale);
            }
        }
        locked = folder;
    }

    @Override
    public synchronized void close() {
        try {
            if (lock != null) {
                lock.close();
            }
        } catch (IOException e) {
            log.warn("cannot release the staging folder: {}", e.toString());
        }
        lock = null;
        locked = null;
    }
}
