package ringpull.volume.mount;

import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.stream.Stream;
import ringpull.host.os.Descriptor;

/** Operations on folders. Those that take an open folder follow no symbolic link. */
final class Folders {
    private Folders() {}

    static Descriptor open(Descriptor parent, String name) throws IOException {
        return Descriptor.openFolderItself(parent.path().resolve(name));
    }

    /** Opens a folder, which is created for its owner alone if it is missing. */
    static Descriptor make(Descriptor parent, String name) throws IOException {
        try {
            Files.createDirectory(
                    parent.path().resolve(name),
                    PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        } catch (FileAlreadyExistsException e) {
            // Opening it fails unless it is a folder.
        }
        return open(parent, name);
    }

    /** Creates a folder and its missing parents. All users can enter them, whatever the umask is. The path may have links. */
    static void createOpen(Path folder) throws IOException {
        Path parent = folder.getParent();
        if (parent == null || Files.isDirectory(folder)) {
            return;
        }
        createOpen(parent);
        try {
            Files.createDirectory(folder);
        } catch (FileAlreadyExistsException e) {
            if (Files.isDirectory(folder)) {
                return; // Another mount has just created it.
            }
            throw e;
        }
        try (Descriptor created = Descriptor.openFolderItself(folder)) {
            int inherited = (int) Files.getAttribute(created.path(), "unix:mode") & 07777;
            Files.setAttribute(created.path(), "unix:mode", inherited | 0755);
        }
    }

    static boolean hasFolder(Descriptor parent, String name) {
        return Files.isDirectory(parent.path().resolve(name), LinkOption.NOFOLLOW_LINKS);
    }

    static List<String> names(Descriptor folder) throws IOException {
        try (Stream<Path> entries = Files.list(folder.path())) {
            return entries.map(entry -> entry.getFileName().toString()).toList();
        }
    }

    /** Removes an entry, if it exists, and all below it. */
    static void delete(Descriptor parent, String name) throws IOException {
        if (hasFolder(parent, name)) {
            try (Descriptor folder = open(parent, name)) {
                for (String below : names(folder)) {
                    delete(folder, below);
                }
            }
        }
        Files.deleteIfExists(parent.path().resolve(name));
    }

    static int owner(Descriptor file) throws IOException {
        return (int) Files.getAttribute(file.path(), "unix:uid");
    }

    /** Whether only the owner has any permission. */
    static boolean isClosed(Descriptor folder) throws IOException {
        return ((int) Files.getAttribute(folder.path(), "unix:mode") & 077) == 0;
    }
}
