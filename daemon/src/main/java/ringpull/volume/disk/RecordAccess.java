package ringpull.volume.disk;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import ringpull.host.os.Descriptor;
import ringpull.host.os.Inode;

/**
 * Sets the permissions of the directories that {@code pull --to} keeps in a folder. All users who may write the folder need them. But a
 * record has digests, which may be the right to read the files, so it is closed to the users who cannot read those.
 */
public final class RecordAccess {
    private static final String ATTRIBUTES = "unix:mode,gid,uid";
    private static final int GROUP_READS = 040;
    private static final int OTHERS_READ = 04;
    private static final int GROUP_BITS = 070;
    private static final int OTHERS_BITS = 07;

    private RecordAccess() {}

    /** Gives a new, empty directory the owner and mode of the one above it, as far as allowed, so that the same users can change it. */
    static void share(Path created) {
        share(created, false);
    }

    /** Like {@link #share}, but only for the users whom the umask lets read new files. */
    static void shareWithReaders(Path created) {
        share(created, true);
    }

    private static void share(Path created, boolean isRecord) {
        try (Descriptor open = Descriptor.openFolderItself(created)) {
            Map<String, Object> above = Files.readAttributes(created.resolveSibling("."), ATTRIBUTES);
            Map<String, Object> own = Files.readAttributes(open.path(), ATTRIBUTES);
            if (!TargetFolder.names(open.path()).isEmpty()) {
                return;
            }
            if (!isRecord || (mode(own) & OTHERS_READ) != 0) {
                for (String attribute : List.of("mode", "gid", "uid")) {
                    Files.setAttribute(open.path(), "unix:" + attribute, above.get(attribute));
                }
            } else if (isForGroup(own, above)) {
                Files.setAttribute(open.path(), "unix:mode", mode(above) & ~OTHERS_BITS);
            }
        } catch (IOException e) {
            // Only root may change the owner, and some file systems have fixed modes.
        }
    }

    /** Closes an existing record to the users who cannot read all of these files, if this user may change it. */
    public static void restrict(Descriptor record, Stream<Path> files) {
        files.flatMap(file -> Inode.behind(file)
                        .map(inode ->
                                Map.entry(file, Integer.bitCount(inode.status().mode() & (GROUP_READS | OTHERS_READ))))
                        .stream())
                .min(Map.Entry.comparingByValue())
                .ifPresent(closed -> restrict(record, closed.getKey()));
    }

    static void restrict(Descriptor directory, Path file) {
        try {
            Map<String, Object> model = Files.readAttributes(file, ATTRIBUTES);
            Map<String, Object> own = Files.readAttributes(directory.path(), ATTRIBUTES);
            int closed = isForGroup(model, own) ? OTHERS_BITS : GROUP_BITS | OTHERS_BITS;
            if ((mode(model) & OTHERS_READ) == 0 && (mode(own) & closed) != 0) {
                Files.setAttribute(directory.path(), "unix:mode", mode(own) & ~closed);
                Files.setAttribute(directory.path(), "unix:uid", model.get("uid"));
            }
        } catch (IOException e) {
            // It belongs to another user, or the file system has fixed modes.
        }
    }

    /** Whether a directory's group can read a file. */
    private static boolean isForGroup(Map<String, Object> file, Map<String, Object> directory) {
        return (mode(file) & GROUP_READS) != 0 && Objects.equals(file.get("gid"), directory.get("gid"));
    }

    private static int mode(Map<String, Object> attributes) {
        return (int) Objects.requireNonNull(attributes.get("mode")) & 07777;
    }
}
