package ringpull.volume.mount;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Optional;
import java.util.Set;
import ringpull.host.os.Descriptor;

/**
 * The list of the store's files that a mount's folder has linked, with their inodes. A mount does not wait until they are on disk. If
 * one cannot be written, the daemon removes it and downloads another file under the same name, while the folder keeps the damaged one.
 * The list is read only in the boot that has written it, so it is not synced.
 */
final class LinkedFiles {
    private static final String FILE = "linked";

    /** Has the daemon sync the files of a mount. */
    interface Sync {
        /** Returns the names of the files that are on disk. */
        Set<String> files(String point) throws IOException;
    }

    private LinkedFiles() {}

    /** Must be called before the file is linked. */
    static void add(Descriptor folder, String fileName, Descriptor file) throws IOException {
        Files.writeString(
                folder.path().resolve(FILE),
                line(fileName, file) + "\n",
                StandardOpenOption.CREATE,
                StandardOpenOption.APPEND);
    }

    private static String line(String fileName, Descriptor file) throws IOException {
        return fileName + " " + Files.getAttribute(file.path(), "unix:ino");
    }

    /**
     * Returns when all linked files are on disk. Only the daemon can tell, because the kernel reports a write error once. For the same
     * reason, the caller must not sync these files before.
     *
     * @throws IOException also if a file has been lost
     */
    static void awaitSynced(Descriptor folder, String point, StoreFiles store, Sync daemon) throws IOException {
        Path list = folder.path().resolve(FILE);
        if (!Files.exists(list, LinkOption.NOFOLLOW_LINKS)) {
            return; // it has no links, or is from a release that synced them before the mount
        }
        Set<String> synced = daemon.files(point);
        for (String line : Files.readAllLines(list)) {
            String fileName = line.substring(0, line.indexOf(' '));
            Optional<Descriptor> stored = synced.contains(fileName) ? store.open(fileName) : Optional.empty();
            try (Descriptor file = stored.orElse(null)) {
                if (file == null || !line(fileName, file).equals(line)) {
                    throw new IOException(
                            "the store has lost a file of " + point + ": check the disk, and delete the Pod");
                }
            }
        }
    }
}
