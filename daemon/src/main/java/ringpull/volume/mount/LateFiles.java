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
 * hidden folder of their own. In the layout {@code files}, the links are then replaced with the files, because a recursive reader would
 * find each twice. One thread stages files, and another may show the small ones.
 */
final class LateFiles {
    private static final String SMALL = ".ringpull-small-files";
    private static final String ALL = ".ringpull-files";

    /** The hidden folder of the layout {@code files}, when it has left the mount again. */
    private static final String RETIRED = "retired";

    private static final Path READY = Path.of(EarlyMount.READY);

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
        if (!isMarker(path) && !Files.isSymbolicLink(link)) {
            Path parent = link.resolveSibling("");
            Folders.createOpen(parent);
            Files.createSymbolicLink(
                    link,
                    parent.relativize(layout.home(top.path()).resolve(hidden).resolve(path)));
        }
    }

    private boolean isMarker(Path path) {
        return layout.equals(MountLayout.AT_TOP) && path.startsWith(READY);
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

    /**
     * Shows the staged files, or continues that if {@link #isShown}. The small files come last, so that an offline program never has a
     * configuration without its weights.
     */
    synchronized void showAll() throws IOException {
        boolean isAtTop = layout.equals(MountLayout.AT_TOP);
        if (!isShown()) {
            if (isAtTop) {
                completeLinks(folder.outside().path().resolve(ALL));
            }
            show(ALL);
        }
        show(SMALL);
        if (isAtTop) {
            replaceLinks();
        }
    }

    /** Whether all files can be opened. They must not be staged again then. */
    synchronized boolean isShown() throws IOException {
        return has(ALL) || Folders.hasFolder(folder.outside(), RETIRED);
    }

    private boolean has(String hidden) throws IOException {
        try (Descriptor top = folder.files()) {
            return Files.isDirectory(layout.home(top.path()).resolve(hidden));
        }
    }

    /** Adds the names that were not announced, such as those in archives, and removes those that a shared folder has lost since. */
    private void completeLinks(Path staged) throws IOException {
        if (!Files.exists(staged.resolve(READY), LinkOption.NOFOLLOW_LINKS)) {
            Files.setAttribute(Files.createFile(staged.resolve(READY)), "unix:mode", 0444);
        }
        try (Descriptor top = folder.files()) {
            for (Path path : below(staged)) {
                if (!Files.isDirectory(staged.resolve(path), LinkOption.NOFOLLOW_LINKS)) {
                    link(top, path, ALL);
                } else if (!isMarker(path)) {
                    checkName(path);
                    Folders.createOpen(top.path().resolve(path));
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

    /** Each file can be opened throughout, and the marker comes last. */
    private void replaceLinks() throws IOException {
        Path next = folder.outside().path().resolve("next");
        Path retired = folder.outside().path().resolve(RETIRED);
        try (Descriptor top = folder.files()) {
            Path hidden = top.path().resolve(ALL);
            if (has(ALL)) {
                for (Path path : below(hidden)) {
                    if (!isMarker(path) && !Files.isDirectory(hidden.resolve(path), LinkOption.NOFOLLOW_LINKS)) {
                        Files.deleteIfExists(next);
                        Files.move(
                                Files.createLink(next, hidden.resolve(path)),
                                top.path().resolve(path),
                                StandardCopyOption.ATOMIC_MOVE);
                    }
                }
                Files.deleteIfExists(next);
                Files.move(hidden, retired, StandardCopyOption.ATOMIC_MOVE);
            }
            if (Files.exists(retired.resolve(READY), LinkOption.NOFOLLOW_LINKS)) {
                Files.move(retired.resolve(READY), top.path().resolve(READY), StandardCopyOption.ATOMIC_MOVE);
            }
        }
        try (Descriptor left = Folders.open(folder.outside(), RETIRED)) {
            for (String name : Folders.names(left)) {
                Folders.delete(left, name);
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
        if (isShown() && !Folders.hasFolder(folder.outside(), SMALL)) {
            return Stage.ALL_FILES;
        }
        return has(SMALL) ? Stage.SMALL_FILES : Stage.NO_FILES;
    }
}
