package ringpull.volume.record;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import ringpull.host.os.Descriptor;
import ringpull.host.os.Mounts;
import ringpull.volume.disk.TargetFolder;
import ringpull.volume.list.Bookkeeping;

/**
 * The directory with one user's {@linkplain CopyRecord copy records}. A record makes a pull trust a file unread, and has digests, which
 * may be the right to read a blob. So the directory counts only if this user owns it and nobody else can enter it. It is used through its
 * descriptor, so it cannot be exchanged after that check.
 */
final class RecordDirectory implements AutoCloseable {
    static final int FILES_MAX = 1_000;
    static final long BYTES_MAX = 256L << 20;

    private static final Pattern RECORD = Pattern.compile("[0-9a-f]{16}\\.txt(\\.new)?");

    private final Descriptor directory;

    private RecordDirectory(Descriptor directory) {
        this.directory = directory;
    }

    /** The home directory comes after /var/tmp, because all nodes may share it, and its quota. */
    static List<Path> parents(Map<String, String> environment) {
        return Stream.of(
                        environment.getOrDefault("XDG_CACHE_HOME", ""),
                        "/var/tmp",
                        environment.getOrDefault("HOME", "none") + "/.cache",
                        "/tmp")
                .filter(path -> path.startsWith("/"))
                .map(Path::of)
                .toList();
    }

    /** Opens or creates the directory in the first of these folders that allows it. */
    static Optional<RecordDirectory> open(List<Path> parents) {
        for (Path parent : parents) {
            Path path = parent.resolve("ringpull-copies-" + Integer.toUnsignedString(Mounts.user()));
            try {
                if (Files.isDirectory(parent) || mayCreate(parent)) {
                    Files.createDirectories(
                            path, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
                }
                Descriptor directory = Descriptor.openFolderItself(path);
                if (isPrivate(directory.path())) {
                    return Optional.of(new RecordDirectory(directory));
                }
                directory.close();
            } catch (IOException e) {
                // The next folder may work.
            }
        }
        return Optional.empty();
    }

    /** After sudo -E, root must not create the user's ~/.cache. */
    private static boolean mayCreate(Path folder) throws IOException {
        Path above = folder.getParent();
        return above != null && (Files.exists(above) ? Mounts.user() != 0 || isOwn(above) : mayCreate(above));
    }

    private static boolean isOwn(Path path) throws IOException {
        return (int) Files.getAttribute(path, "unix:uid") == Mounts.user();
    }

    private static boolean isPrivate(Path path) {
        try {
            return isOwn(path)
                    && ((int) Files.getAttribute(path, "unix:mode") & 0777) == 0700
                    && Files.isWritable(path);
        } catch (IOException e) {
            return false;
        }
    }

    /** Returns this node's record of a folder, which may not exist, and evicts the least recently used others beyond the limits. */
    Path use(Path folder) throws IOException {
        Path file = directory
                .path()
                .resolve(Bookkeeping.hash(Files.readString(Path.of("/proc/sys/kernel/hostname")) + folder.toRealPath())
                        + ".txt");
        var _ = file.toFile().setLastModified(System.currentTimeMillis());
        record Other(Path file, long usedMillis, long sizeBytes) {}
        List<Other> others = TargetFolder.names(directory.path()).stream()
                .filter(RECORD.asMatchPredicate())
                .map(directory.path()::resolve)
                .filter(other -> !other.equals(file))
                .map(other -> new Other(
                        other, other.toFile().lastModified(), other.toFile().length()))
                .sorted(Comparator.comparingLong(Other::usedMillis).reversed())
                .toList();
        long bytes = 0;
        int files = 1;
        for (Other other : others) {
            bytes += other.sizeBytes;
            if (++files > FILES_MAX || bytes > BYTES_MAX) {
                Files.deleteIfExists(other.file);
            }
        }
        return file;
    }

    @Override
    public void close() {
        directory.close();
    }
}
