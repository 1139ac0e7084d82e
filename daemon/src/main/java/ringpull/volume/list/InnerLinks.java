package ringpull.volume.list;

import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import ringpull.core.files.PathFilter;

/**
 * Decides whether a relative link would work in the copy of a tree: it must stay inside the tree, and its target must be pulled too. Paths
 * are relative to the tree, and an empty one is the tree itself.
 */
public final class InnerLinks {
    /** The kernel's limit for the links in one path. */
    public static final int HOPS_MAX = 40;

    private static final Path TOP = Path.of("");

    /** Has no links. */
    public final Path top;

    private final PathFilter filter;

    /** Many links may lead through one link to a large folder. */
    private final Map<Path, Boolean> isSelected = new HashMap<>();

    public InnerLinks(Path top, PathFilter filter) {
        this.top = top;
        this.filter = filter;
    }

    public boolean worksInCopy(Path link) {
        try {
            return target(link, new AtomicInteger()).isPresent();
        } catch (IOException | InvalidPathException | DirectoryIteratorException e) {
            return false; // following the link reports that, if it matters
        }
    }

    /** Resolves a link name by name, as the kernel would in the copy. There, a link that does not work has become a file or a folder. */
    private Optional<Path> target(Path link, AtomicInteger hops) throws IOException {
        Path text = Files.readSymbolicLink(top.resolve(link));
        if (text.isAbsolute() || hops.incrementAndGet() > HOPS_MAX) {
            return Optional.empty();
        }
        Path at = parent(link);
        for (String name : text.toString().split("/", -1)) {
            if (name.equals("..")) {
                // With a filter, only the folders above the link are certain to be in the copy.
                if (at.equals(TOP) || isLink(at) || !(filter.selectsAll() || link.startsWith(at))) {
                    return Optional.empty();
                }
                at = parent(at);
            } else if (!name.isEmpty() && !name.equals(".")) {
                at = at.resolve(name);
                at = isLink(at) ? target(at, hops).orElse(at) : at;
            }
        }
        if (!filter.selectsAll() && !isSelected.containsKey(link)) {
            isSelected.put(link, selectedUnderBoth(link, at, new HashSet<>()) > 0);
        }
        return isSelected.getOrDefault(link, true) ? Optional.of(at) : Optional.empty();
    }

    /** Counts the selected entries of a target. Returns -1 if the filter selects others under the link's name. */
    private long selectedUnderBoth(Path link, Path target, Set<Path> followed) throws IOException {
        Path real = top.resolve(target);
        if (!Files.isDirectory(real)) {
            return count(filter.selects(link.toString()), filter.selects(target.toString()));
        }
        long entered = count(
                filter.maySelectBelow(link.toString()), target.equals(TOP) || filter.maySelectBelow(target.toString()));
        if (entered <= 0 || (isLink(target) && !followed.add(real.toRealPath()))) {
            return Math.min(entered, 0);
        }
        long selected = 0;
        boolean isEmpty = true;
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(real)) {
            for (Path entry : entries) {
                long below = selectedUnderBoth(
                        link.resolve(entry.getFileName()), target.resolve(entry.getFileName()), followed);
                if (below < 0) {
                    return below;
                }
                selected += below;
                isEmpty = false;
            }
        }
        return isEmpty ? count(filter.selectsEmpty(link.toString()), filter.selectsEmpty(target.toString())) : selected;
    }

    private static long count(boolean underLink, boolean underTarget) {
        return underLink != underTarget ? -1 : underLink ? 1 : 0;
    }

    private boolean isLink(Path path) {
        return Files.isSymbolicLink(top.resolve(path));
    }

    private static Path parent(Path path) {
        return Objects.requireNonNullElse(path.getParent(), TOP);
    }
}
