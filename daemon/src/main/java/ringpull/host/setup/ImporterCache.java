package ringpull.host.setup;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import ringpull.core.files.WholeFile;

/** The two folders of the importer for pyxis. Their names are unusual, because the directory may have other content. */
public record ImporterCache(Path directory) {
    private static final int S_ISVTX = 01000;

    /** The cached files. Every user may evict them, so it has no sticky bit. */
    public Path shared() {
        return directory.resolve("pyxis-shared");
    }

    /** Has a folder for each user, with the links from which that user's steps run. */
    Path steps() {
        return directory.resolve("pyxis-private");
    }

    /** Returns the cache at this path without symbolic links, if no user could replace its folders. */
    static ImporterCache checked(Path directory) throws SetupFailed, IOException {
        Path existing = existing(directory);
        ImporterCache cache = new ImporterCache(existing.toRealPath().resolve(existing.relativize(directory)));
        checkPlace(cache.directory);
        for (Path folder : new Path[] {cache.shared(), cache.steps()}) {
            if (Files.exists(folder, NOFOLLOW_LINKS) && !isOwnFolder(folder)) {
                throw new SetupFailed(folder + " is not a directory of root: remove it");
            }
        }
        if (!Plugstack.isLocal(existing)) {
            throw new SetupFailed(directory + " is not on a local file system: name another directory with --cache");
        }
        return cache;
    }

    /** Checks that all users can reach this directory, and that none can replace it or its entries. It need not exist. */
    static void checkPlace(Path directory) throws SetupFailed, IOException {
        for (Path folder = existing(directory).toRealPath(); folder != null; folder = folder.getParent()) {
            int mode = (int) Files.getAttribute(folder, "unix:mode");
            if (!isOwnFolder(folder) || ((mode & 022) != 0 && (mode & S_ISVTX) == 0)) {
                throw new SetupFailed("users other than root can change " + folder + ", and so could replace what"
                        + " another user's job runs from " + directory + ": let only root write there");
            }
            if ((mode & 01) == 0) {
                throw new SetupFailed("ordinary users cannot reach " + directory + ": run chmod o+x " + folder);
            }
        }
    }

    private static Path existing(Path path) {
        Path parent = path.getParent();
        return parent == null || Files.exists(path) ? path : existing(parent);
    }

    /** Whether this is a directory of root, or of the user who runs the setup. */
    private static boolean isOwnFolder(Path folder) throws IOException {
        if (!Files.isDirectory(folder, NOFOLLOW_LINKS)) {
            return false;
        }
        Object owner = Files.getAttribute(folder, "unix:uid", NOFOLLOW_LINKS);
        return owner.equals(0) || owner.equals(Files.getAttribute(Path.of("/proc/self"), "unix:uid"));
    }

    void create() throws IOException {
        for (Path folder : new Path[] {directory, shared(), steps()}) {
            createForAll(folder);
            // Below a sticky directory, a user can take a name after it was checked.
            if (!isOwnFolder(folder)) {
                throw new IOException(folder + " is not a directory of root: remove it");
            }
        }
        Files.setAttribute(shared(), "unix:mode", 0777);
        Files.setAttribute(steps(), "unix:mode", S_ISVTX | 0777);
    }

    /** Creates a directory and its parents with mode 0755, whatever the umask is. */
    static void createForAll(Path directory) throws IOException {
        if (!Files.exists(directory)) {
            createForAll(directory.resolveSibling("").toAbsolutePath());
            Files.setAttribute(WholeFile.createDirectories(directory), "unix:mode", 0755);
        }
    }

    /** Evicts all files. Those of running steps stay until the steps end. Returns whether there was a cache. */
    boolean remove(boolean dryRun) throws IOException {
        if (!isOwnFolder(directory) || !isOwnFolder(shared())) {
            return false;
        }
        if (!dryRun) {
            Files.setAttribute(shared(), "unix:mode", 0700);
            // A directory that a user has filled stays: descending into it would follow that user's links.
            try (Stream<Path> files = Files.list(shared())) {
                files.forEach(file -> file.toFile().delete());
            }
            var _ = shared().toFile().delete();
        }
        return true;
    }

    /** The lines for systemd-tmpfiles, which removes the links of steps that a crash has kept from releasing them. */
    String tmpfiles(boolean isInUse) {
        return (isInUse ? "d %1$s 0777 root root -\nd %2$s 1777 root root 30d\nR! %1$s/*\nR! %2$s/*\n" : "R! %2$s\n")
                .formatted(shared(), steps());
    }
}
