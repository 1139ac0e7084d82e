package ringpull.volume.mount;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Collection;
import java.util.List;
import java.util.stream.Stream;
import ringpull.host.os.Descriptor;
import ringpull.v1.EarlyMountState.Stage;
import ringpull.volume.folder.ArtifactLinks;

/**
 * The files of an early mount. Each is a symbolic link into a hidden folder, which is filled outside the mount and then moved into it. So
 * they appear in one step, and a program that comes too soon sees all names and can open none. The small files of a hub cache have a
 * hidden folder of their own. One thread stages files, and another may show the small ones.
 */
final class LateFiles {
    private static final String SMALL = ".ringpull-small-files";
    private static final String ALL = ".ringpull-files";

    private final MountFolder folder;
    private final MountLayout layout;
    private final String version;

    LateFiles(MountFolder folder, MountLayout layout, String version) {
        this.folder = folder;
        this.layout = layout;
        this.version = version;
    }

    /** Creates the links. An invalid name gets none, and fails later with its file. */
    void announce(Collection<String> names, Collection<String> small) throws IOException {
        try (Descriptor top = folder.files()) {
            var _ = layout.create(top.path(), version);
            if (layout instanceof HubCacheLayout cache) {
                cache.createEmptyFolders(top.path());
            } else {
                link(top, Path.of(EarlyMount.READY), ALL);
            }
            for (String name : names) {
                for (Path path : ArtifactLinks.path(name).stream().toList()) {
                    link(top, path, small.contains(name) ? SMALL : ALL);
                }
            }
        }
    }

    /** Does nothing if the link exists. It cannot lead out of the mount, because the hidden folders are not there yet. */
    private void link(Descriptor top, Path path, String hidden) throws IOException {
        checkName(path);
        Path link = layout.content(top.path(), version).resolve(path);
        if (!Files.isSymbolicLink(link)) {
            Path parent = link.resolveSibling("");
            Folders.createOpen(parent);
            Files.createSymbolicLink(
                    link,
                    parent.relativize(layout.home(top.path()).resolve(hidden).resolve(path)));
        }
    }

    private static void checkName(Path path) throws IOException {
        if (path.startsWith(ALL) || path.startsWith(SMALL)) {
            throw new IOException("the source has the name " + path.getName(0)
                    + ", which an early mount needs for itself: exclude it");
        }
    }

    /** Opens an empty folder for the small files. */
    Descriptor stageSmall() throws IOException {
        return stage(SMALL);
    }

    /** Opens an empty folder for all files. */
    Descriptor stageAll() throws IOException {
        return stage(ALL);
    }

    private Descriptor stage(String hidden) throws IOException {
        Folders.delete(folder.outside(), hidden);
        Descriptor staged = Folders.make(folder.outside(), hidden);
        Files.setAttribute(staged.path(), "unix:mode", 0755);
        return staged;
    }

    synchronized void showSmall() throws IOException {
        show(SMALL);
    }

    /** The small files come last, so that an offline program never has a configuration without its weights. */
    synchronized void showAll() throws IOException {
        if (layout == MountLayout.AT_TOP && Folders.hasFolder(folder.outside(), ALL)) {
            completeLinks(folder.outside().path().resolve(ALL));
        }
        show(ALL);
        show(SMALL);
    }

    /** Adds the names that were not announced, such as those in archives, and removes those that a shared folder has lost since. */
    private void completeLinks(Path staged) throws IOException {
        if (!Files.exists(staged.resolve(EarlyMount.READY), LinkOption.NOFOLLOW_LINKS)) {
            Files.setAttribute(Files.createFile(staged.resolve(EarlyMount.READY)), "unix:mode", 0444);
        }
        try (Descriptor top = folder.files()) {
            for (Path path : below(staged)) {
                if (Files.isDirectory(staged.resolve(path), LinkOption.NOFOLLOW_LINKS)) {
                    checkName(path);
                    Folders.createOpen(top.path().resolve(path));
                } else {
                    link(top, path, ALL);
                }
            }
            for (Path path : below(top.path().resolve("."))) {
                if (Files.isSymbolicLink(top.path().resolve(path))
                        && !Files.exists(staged.resolve(path), LinkOption.NOFOLLOW_LINKS)) {
                    Files.delete(top.path().resolve(path));
                }
            }
        }
    }

    /** Returns relative paths, each folder before its entries. Follows no link. */
    private static List<Path> below(Path top) throws IOException {
        try (Stream<Path> all = Files.walk(top)) {
            return all.skip(1).map(top::relativize).toList();
        }
    }

    private void show(String hidden) throws IOException {
        if (Folders.hasFolder(folder.outside(), hidden)) {
            try (Descriptor top = folder.files()) {
                Files.move(
                        folder.outside().path().resolve(hidden),
                        layout.home(top.path()).resolve(hidden),
                        StandardCopyOption.ATOMIC_MOVE);
            }
        }
    }

    synchronized Stage stage() throws IOException {
        try (Descriptor top = folder.files()) {
            Path home = layout.home(top.path());
            if (Files.isDirectory(home.resolve(ALL))) {
                show(SMALL); // a process may have ended between the two steps
                return Stage.ALL_FILES;
            }
            return Files.isDirectory(home.resolve(SMALL)) ? Stage.SMALL_FILES : Stage.NO_FILES;
        }
    }
}
