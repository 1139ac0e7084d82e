package ringpull.host.os;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The users who can certainly read a file, besides the one who has opened it. In case of doubt, there are none.
 *
 * <p>A copy is private if a folder above the original lacks {@code r-x}, if the original has an ACL, or if the file
 * system's type is unknown. It is also private if the original is on a mount below the share's path, but the command
 * can see that only while the daemon runs.
 */
public sealed interface Readers {
    /** No other user. */
    record Owner() implements Readers {}

    /** The members of one group. */
    record Group(int gid) implements Readers {}

    /** Every user. */
    record All() implements Readers {}

    /** The users who are among both. */
    default Readers and(Readers other) {
        if (this instanceof All) {
            return other;
        }
        return other instanceof All || equals(other) ? this : new Owner();
    }

    /** Reads modes and ACLs, and remembers those of folders. Blocks. Used by one thread. */
    final class Finder {
        private static final int READ = 04;

        /** A folder that can be entered but not listed may protect its files by their names. */
        private static final int LIST_AND_ENTER = 05;

        /** NFS and user namespaces show this and some higher numbers in place of a group that they cannot map. */
        private static final int UNMAPPED_GID = 65_534;

        private final Consistency.Finder mounts;
        private final Predicate<Path> isInShare;
        private final Map<Path, Readers> folders = new HashMap<>();

        public Finder(Consistency.Finder mounts, Predicate<Path> isInShare) {
            this.isInShare = isInShare;
            this.mounts = mounts;
        }

        /** The users who can read an open file and all folders above it. */
        public Readers ofFile(Descriptor file) throws IOException {
            Readers above = ofFolder(Files.readSymbolicLink(file.path()).getParent());
            return above instanceof Owner ? above : above.and(of(file, READ));
        }

        /** The users who can read a folder and all above it. The path has no symbolic links; null is the parent of the root. */
        public Readers ofFolder(@Nullable Path path) {
            if (path == null) {
                return new All();
            }
            Readers readers = folders.get(path);
            if (readers == null) {
                try (Descriptor folder = Descriptor.openFolderItself(path)) {
                    var _ = FileStatus.of(folder); // renews the attribute cache of NFS
                    readers = of(folder, LIST_AND_ENTER).and(ofFolder(path.getParent()));
                } catch (IOException e) {
                    readers = new Owner();
                }
                folders.put(path, readers);
            }
            return readers;
        }

        /** A container that mounts only a part of a share has its own folders in place of those above that part. */
        private boolean isMountedInShare(Descriptor file) throws IOException {
            Path parent = Files.readSymbolicLink(file.path()).getParent();
            return parent != null
                    && !Files.getAttribute(parent, "unix:dev").equals(Files.getAttribute(file.path(), "unix:dev"))
                    && isInShare.test(parent);
        }

        private Readers of(Descriptor file, int rights) throws IOException {
            Map<String, Object> status = Files.readAttributes(file.path(), "unix:mode,gid");
            int mode = (int) status.getOrDefault("mode", 0);
            int gid = (int) status.getOrDefault("gid", UNMAPPED_GID);
            // The modes of FUSE, SMB and AFS need not be what their servers enforce.
            boolean isModeDoubtful = rights == READ && mounts.of(file) != Consistency.COHERENT;
            if (((mode >> 3) & rights) != rights || isModeDoubtful || isMountedInShare(file) || Acls.mayApplyTo(file)) {
                return new Owner();
            }
            if ((mode & rights) == rights) {
                return new All();
            }
            return gid < 0 || gid == UNMAPPED_GID ? new Owner() : new Group(gid);
        }
    }
}
