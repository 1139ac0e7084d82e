package ringpull.host.setup;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AtomicMoveNotSupportedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import ringpull.core.files.WholeFile;

/** Applies and records changes to files. In a dry run it only records them. */
final class HostsChanges {
    /** Suffix of a backup's name. A number may follow. */
    static final String KEPT = ".before-ringpull";

    private static final int BACKUPS_MAX = 100;
    private static final Set<PosixFilePermission> FOR_ALL = PosixFilePermissions.fromString("rw-r--r--");

    private final boolean dryRun;
    private final boolean copies;
    private final List<Path> written = new ArrayList<>();
    private final Set<Path> changed = new HashSet<>();
    private final List<Path> backups = new ArrayList<>();
    private final List<Path> removed = new ArrayList<>();

    HostsChanges(boolean dryRun) {
        this(dryRun, true);
    }

    /** @param copies whether {@link #keep} creates backups */
    HostsChanges(boolean dryRun, boolean copies) {
        this.dryRun = dryRun;
        this.copies = copies;
    }

    /** Records a file that needs no change. */
    void inPlace(Path file) {
        record(file, false);
    }

    void record(Path file, boolean isChanged) {
        if (!written.contains(file)) {
            written.add(file);
        }
        if (isChanged) {
            changed.add(file);
        }
    }

    private static boolean hasText(Path file, String text) {
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        try {
            return Files.size(file) == bytes.length && Arrays.equals(Files.readAllBytes(file), bytes);
        } catch (IOException e) {
            return false;
        }
    }

    /** Creates a file, or replaces it and keeps its permissions and group. */
    void write(Path file, String text) throws IOException {
        write(file, text, file);
    }

    /**
     * Writes a file atomically, because containerd may read it at any time.
     *
     * @param like the file whose permissions are copied, because the text may contain passwords from it; need not exist
     */
    void write(Path file, String text, Path like) throws IOException {
        record(file, !hasText(file, text));
        if (dryRun) {
            return;
        }
        createForAll(file.resolveSibling(""));
        Set<PosixFilePermission> permissions = Files.exists(like) ? Files.getPosixFilePermissions(like) : FOR_ALL;
        WholeFile.write(file, text, next -> {
            copyGroup(like, next);
            Files.setPosixFilePermissions(next, permissions);
        });
    }

    /** Writes an executable file. It is prepared outside its directory, because containerd runs every file in there. */
    void writeProgram(Path file, String text) throws IOException {
        record(file, !hasText(file, text));
        if (!dryRun) {
            Path directory = WholeFile.createDirectories(file.resolveSibling(""));
            Path prepared = directory.resolveSibling("." + file.getFileName() + "-verifier");
            WholeFile.write(
                    prepared,
                    text,
                    next -> Files.setPosixFilePermissions(next, PosixFilePermissions.fromString("rwxr-xr-x")));
            if (!Files.isExecutable(prepared)) {
                // containerd would fail every pull.
                Files.delete(prepared);
                throw new IOException(directory + " is on a file system that is mounted with noexec");
            }
            try {
                Files.move(prepared, file, StandardCopyOption.ATOMIC_MOVE);
            } catch (AtomicMoveNotSupportedException e) {
                Files.move(prepared, file, StandardCopyOption.REPLACE_EXISTING); // the directory is a mount point
                WholeFile.sync(file);
            }
            WholeFile.sync(directory);
        }
    }

    private static void copyGroup(Path from, Path to) throws IOException {
        try {
            Files.setAttribute(to, "unix:gid", Files.getAttribute(from, "unix:gid"));
        } catch (FileSystemException e) {
            // The file is new, or this process may not change groups, as in a Pod.
        }
    }

    /** Creates a backup next to the file. */
    void keep(Path file) throws IOException {
        if (!copies) {
            return;
        }
        for (int i = 1; i <= BACKUPS_MAX; i++) {
            Path copy = file.resolveSibling(file.getFileName() + KEPT + (i == 1 ? "" : "." + i));
            try {
                if (!dryRun) {
                    WholeFile.copy(file, copy, StandardCopyOption.COPY_ATTRIBUTES);
                }
                backups.add(copy);
                return;
            } catch (FileAlreadyExistsException e) {
                // Keep the older backup, and try the next name.
            }
        }
        throw new IOException(file.getParent() + " contains " + BACKUPS_MAX + " copies of hosts.toml: remove some");
    }

    /** Creates a symbolic link to each file in this directory, unless the name is in use. */
    void link(Path directory, List<Path> files) throws IOException {
        if (dryRun) {
            return;
        }
        createForAll(directory);
        for (Path file : files) {
            Path link = directory.resolve(file.getFileName());
            if (!Files.exists(link)) {
                Files.deleteIfExists(link);
                Files.createSymbolicLink(link, file);
            }
        }
        WholeFile.sync(directory);
    }

    void remove(Path file) throws IOException {
        removed.add(file);
        if (!dryRun) {
            WholeFile.delete(file);
        }
    }

    ClientOutcome outcome(List<SetupFinding> findings) {
        return new ClientOutcome(written, changed, removed, findings);
    }

    List<Path> written() {
        return written;
    }

    Set<Path> changed() {
        return changed;
    }

    List<Path> backups() {
        return backups;
    }

    List<Path> removed() {
        return removed;
    }

    /** The daemon declines the registries whose directories it cannot read, so root's umask must not apply. */
    private static void createForAll(Path directory) throws IOException {
        List<Path> missing = new ArrayList<>();
        for (Path path = directory.toAbsolutePath(); path != null && Files.notExists(path); path = path.getParent()) {
            missing.add(path);
        }
        WholeFile.createDirectories(directory);
        for (Path created : missing) {
            Files.setPosixFilePermissions(created, PosixFilePermissions.fromString("rwxr-xr-x"));
        }
    }
}
