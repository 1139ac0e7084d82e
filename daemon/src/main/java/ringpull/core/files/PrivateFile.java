package ringpull.core.files;

import static java.nio.file.attribute.PosixFilePermission.GROUP_EXECUTE;
import static java.nio.file.attribute.PosixFilePermission.GROUP_READ;
import static java.nio.file.attribute.PosixFilePermission.GROUP_WRITE;
import static java.nio.file.attribute.PosixFilePermission.OTHERS_EXECUTE;
import static java.nio.file.attribute.PosixFilePermission.OTHERS_READ;
import static java.nio.file.attribute.PosixFilePermission.OTHERS_WRITE;

import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserPrincipalNotFoundException;
import java.util.Optional;
import java.util.Set;

/** The permissions of a file with a secret, a private key or a password. Only the daemon's user should be able to read it. */
public final class PrivateFile {
    private static final String DAEMON_USER = "ringpull";

    private PrivateFile() {}

    /** Sets the mode 0600. A file of root goes to the package's user, if that exists. */
    public static void restrict(Path file) throws IOException {
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
        try {
            if (Files.getAttribute(file, "unix:uid").equals(0)) {
                Files.setOwner(
                        file,
                        file.getFileSystem().getUserPrincipalLookupService().lookupPrincipalByName(DAEMON_USER));
            }
        } catch (UserPrincipalNotFoundException | FileSystemException e) {
            // The package is not installed, or the file system has no owners. The daemon reports a file that it cannot
            // read.
        }
    }

    /**
     * Describes who else can read or change the file, with the fix. The group root does not count.
     *
     * @param content what the file contains, such as "the ring's secret"
     * @return empty also if the file cannot be found, which its reader reports
     */
    public static Optional<String> problem(Path file, String content) {
        try {
            Path real = file.toRealPath();
            for (Path above = real.getParent(); above != null; above = above.getParent()) {
                Set<PosixFilePermission> mode = Files.getPosixFilePermissions(above);
                if (!mode.contains(GROUP_EXECUTE) && !mode.contains(OTHERS_EXECUTE)) {
                    return Optional.empty();
                }
            }
            PosixFileAttributes attributes = Files.readAttributes(real, PosixFileAttributes.class);
            Set<PosixFilePermission> mode = attributes.permissions();
            boolean everybody = mode.contains(OTHERS_READ) || mode.contains(OTHERS_WRITE);
            boolean group = (mode.contains(GROUP_READ) || mode.contains(GROUP_WRITE))
                    && !Files.getAttribute(real, "unix:gid").equals(0);
            if (!everybody && !group) {
                return Optional.empty();
            }
            return Optional.of(file + " contains " + content + ", and its mode opens it to "
                    + (everybody
                            ? "all users"
                            : "the group " + attributes.group().getName()) + ": run chown "
                    + FileProblem.user() + " " + file + " && chmod 0600 " + file);
        } catch (IOException | UnsupportedOperationException e) {
            return Optional.empty();
        }
    }
}
