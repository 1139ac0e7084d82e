package ringpull.host.containerd;

import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import ringpull.core.files.WholeFile;

/** Does what is to be done to files, or only notes it. */
final class HostsChanges {
    /** Behind a file's name, in the name of its copy; a number may follow. */
    static final String KEPT = ".before-ringpull";

    private static final int BACKUPS_MAX = 100;
    private static final Set<PosixFilePermission> FOR_ALL = PosixFilePermissions.fromString("rw-r--r--");

    private final boolean dryRun;
    private final boolean copies;
    private final List<Path> written = new ArrayList<>();
    private final List<Path> backups = new ArrayList<>();
    private final List<Path> removed = new ArrayList<>();

    HostsChanges(boolean dryRun) {
        this(dryRun, true);
    }

    /** @param copies whether {@link #keep} makes any */
    HostsChanges(boolean dryRun, boolean copies) {
        this.dryRun = dryRun;
        this.copies = copies;
    }

    /** A file that is as it should be. */
    void inPlace(Path file) {
        written.add(file);
    }

    /** Writes a file, or writes it anew and keeps its permissions. */
    void write(Path file, String text) throws IOException {
        write(file, text, file);
    }

    /**
     * Writes a file. containerd reads at any time: it sees the old file or the new one.
     *
     * @param like a file whose permissions it gets, since the text may hold its passwords; need not exist
     */
    void write(Path file, String text, Path like) throws IOException {
        written.add(file);
        if (dryRun) {
            return;
        }
        Files.createDirectories(file.resolveSibling(""));
        Set<PosixFilePermission> permissions = Files.exists(like) ? Files.getPosixFilePermissions(like) : FOR_ALL;
        WholeFile.write(file, text, next -> Files.setPosixFilePermissions(next, permissions));
    }

    /** Copies a file to a name of its own beside it. */
    void keep(Path file) throws IOException {
        if (!copies) {
            return;
        }
        for (int i = 1; i <= BACKUPS_MAX; i++) {
            Path copy = file.resolveSibling(file.getFileName() + KEPT + (i == 1 ? "" : "." + i));
            try {
                if (!dryRun) {
                    Files.copy(file, copy, StandardCopyOption.COPY_ATTRIBUTES);
                }
                backups.add(copy);
                return;
            } catch (FileAlreadyExistsException e) {
                // An older copy; it is kept too.
            }
        }
        throw new IOException(file.getParent() + " contains " + BACKUPS_MAX + " copies of hosts.toml: remove some");
    }

    /** A link in this directory to each of these files, unless something of that name is there. */
    void link(Path directory, List<Path> files) throws IOException {
        if (dryRun) {
            return;
        }
        Files.createDirectories(directory);
        for (Path file : files) {
            Path link = directory.resolve(file.getFileName());
            if (!Files.exists(link)) {
                Files.deleteIfExists(link);
                Files.createSymbolicLink(link, file);
            }
        }
    }

    void remove(Path file) throws IOException {
        removed.add(file);
        if (!dryRun) {
            Files.deleteIfExists(file);
        }
    }

    List<Path> written() {
        return written;
    }

    List<Path> backups() {
        return backups;
    }

    List<Path> removed() {
        return removed;
    }
}
