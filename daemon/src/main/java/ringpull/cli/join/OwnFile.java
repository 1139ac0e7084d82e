package ringpull.cli.join;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.GroupPrincipal;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserPrincipalNotFoundException;
import java.util.Set;
import ringpull.core.files.WholeFile;

/** Atomically writes files that the daemon's user can read and other users cannot. */
final class OwnFile {
    /** The group that the distribution packages create. */
    private static final String GROUP = "ringpull";

    private static final Set<PosixFilePermission> USUAL = PosixFilePermissions.fromString("rw-r-----");

    private OwnFile() {}

    /** @param like the file whose group a new file gets if the host has no group {@code ringpull}; need not exist */
    static void write(Path file, String text, Path like) throws IOException {
        WholeFile.write(file, text, next -> allow(next, file, like));
    }

    /** Sets the group and permissions of the new file. An existing file keeps its owner, group and permissions. */
    private static void allow(Path next, Path file, Path like) throws IOException {
        PosixFileAttributeView view = Files.getFileAttributeView(next, PosixFileAttributeView.class);
        if (Files.exists(file)) {
            PosixFileAttributes old = Files.readAttributes(file, PosixFileAttributes.class);
            view.setOwner(old.owner());
            view.setGroup(old.group());
            view.setPermissions(old.permissions());
            return;
        }
        view.setGroup(group(next, Files.exists(like) ? like : next));
        view.setPermissions(USUAL);
    }

    private static GroupPrincipal group(Path file, Path like) throws IOException {
        try {
            return file.getFileSystem().getUserPrincipalLookupService().lookupPrincipalByGroupName(GROUP);
        } catch (UserPrincipalNotFoundException e) {
            return Files.readAttributes(like, PosixFileAttributes.class).group();
        }
    }
}
