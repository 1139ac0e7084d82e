package ringpull.volume.folder;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.host.os.Descriptor;
import ringpull.volume.disk.TargetFolder;
import ringpull.volume.list.RelativePath;

/**
 * The files that Python and numba write into {@code __pycache__}. They are a cache of the sources beside that folder, and never count as
 * the user's. Python trusts one as long as its source keeps its size and its mtime, so it must go before that source changes.
 */
final class Bytecode {
    static final String FOLDER = "__pycache__";

    private static final String SOURCE = ".py";

    /** Python writes each file under a name with a number first. */
    private static final Pattern NAME = Pattern.compile(".+\\.(?:pyc(?:\\.\\d+)?|nbi|nbc)");

    private Bytecode() {}

    static boolean isCache(RelativePath path) {
        return path.text().contains(FOLDER)
                && path.parent().name().equals(FOLDER)
                && NAME.matcher(path.name()).matches();
    }

    /** Whether an existing entry is such a file, or their folder. It follows no link. */
    static boolean isCacheOrFolder(RelativePath path, Path there) {
        return path.name().equals(FOLDER)
                ? Files.isDirectory(there, LinkOption.NOFOLLOW_LINKS)
                : isCache(path) && Files.isRegularFile(there, LinkOption.NOFOLLOW_LINKS);
    }

    static RelativePath folderIn(RelativePath folder) {
        return new RelativePath(folder.isTop() ? FOLDER : folder + "/" + FOLDER);
    }

    /**
     * Removes what was compiled from any of these files. Returns whether there was something.
     *
     * @param stays selects the cached files that belong to the new version
     */
    static boolean removeFor(TargetFolder target, Stream<RelativePath> files, Predicate<RelativePath> stays)
            throws IOException {
        Map<RelativePath, Set<String>> modules = files.filter(
                        path -> path.text().endsWith(SOURCE))
                .collect(Collectors.groupingBy(
                        RelativePath::parent, Collectors.mapping(RelativePath::name, Collectors.toSet())));
        boolean wasAny = false;
        for (Map.Entry<RelativePath, Set<String>> folder : modules.entrySet()) {
            wasAny |= remove(
                    target, folder.getKey(), path -> isOfAny(path.name(), folder.getValue()) && !stays.test(path));
        }
        return wasAny;
    }

    /** The name of a cached file is that of its module, a dot, and any text. */
    private static boolean isOfAny(String name, Set<String> sources) {
        for (int dot = name.indexOf('.'); dot >= 0; dot = name.indexOf('.', dot + 1)) {
            if (sources.contains(name.substring(0, dot) + SOURCE)) {
                return true;
            }
        }
        return false;
    }

    /** Removes the selected cached files of a folder's sources. Returns whether there were any. */
    static boolean remove(TargetFolder target, RelativePath sources, Predicate<RelativePath> selects)
            throws IOException {
        RelativePath cache = folderIn(sources);
        if (!target.isFolder(cache)) {
            return false;
        }
        boolean wasAny = false;
        try (Descriptor folder = target.enter(cache)) {
            for (String name : TargetFolder.names(folder.path())) {
                RelativePath path = new RelativePath(cache + "/" + name);
                if (isCache(path)
                        && selects.test(path)
                        && isCacheOrFolder(path, folder.path().resolve(name))) {
                    target.checkLock();
                    wasAny |= Files.deleteIfExists(folder.path().resolve(name));
                }
            }
        } catch (AccessDeniedException e) {
            throw new IOException(
                    target.displayPath().resolve(cache.text())
                            + " has compiled files of an earlier version, and you may not remove them: ask its owner"
                            + " to remove that folder",
                    e);
        }
        return wasAny;
    }
}
