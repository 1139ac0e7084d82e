package ringpull.volume.pull;

import java.io.IOException;
import java.net.URI;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileSystemLoopException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import ringpull.core.files.PathFilter;
import ringpull.host.os.Consistency;
import ringpull.host.os.Descriptor;
import ringpull.host.os.FileStatus;
import ringpull.host.os.Readers;
import ringpull.volume.folder.LinksAndFolders;
import ringpull.volume.list.Bookkeeping;
import ringpull.volume.list.InnerLinks;
import ringpull.volume.pull.ShareClient.Place;

/**
 * Lists one {@code file://} name, with the rights of this process. A symbolic link stays a link if it works in the copy, dangles,
 * or leaves the shares, and is otherwise followed. The name and links to folders are resolved once, so a second run lists the same folders after {@code latest} has moved. Used by one thread.
 */
final class ShareWalk {
    private static final int FILES_MAX = 250_000;

    /** Counts the entries visited. Any thread may read it. */
    final AtomicLong steps = new AtomicLong();

    private final Path top;
    private final PathFilter filter;
    private final Function<Path, Place> places;
    private final Consistency.Finder mounts = new Consistency.Finder();
    private final Map<Path, Path> resolved;
    private final Optional<Path> copy;

    /** The targets of the links to folders that stay links, by name. */
    private final Map<String, Path> keptLinks = new HashMap<>();

    /** @param remarks describe the links that may not work in the copy */
    record Tree(List<ListedPath> files, LinksAndFolders others, List<String> remarks) {}

    /** @param remark empty for a link within the tree */
    private record Link(String name, Path target, String remark) {}

    /**
     * How the walk has reached an entry.
     *
     * @param readers who can read the folders on the way
     * @param hasLeft whether a link has led out of the shares, and none back
     */
    private record Way(Path typed, Readers readers, boolean hasLeft) {}

    /**
     * @param resolved where links have led, for all walks of a command
     * @param places locates a real folder
     * @param copy a folder that may have an earlier copy. Its links keep their form, so that it can be compared
     */
    ShareWalk(
            Path top, PathFilter filter, Map<Path, Path> resolved, Function<Path, Place> places, Optional<Path> copy) {
        this.top = top;
        this.filter = filter;
        this.resolved = resolved;
        this.places = places;
        this.copy = copy;
    }

    Tree run() throws IOException {
        Path real = destination(top, new AtomicInteger());
        resolved.put(top, real);
        Run run = new Run(new InnerLinks(real, filter));
        run.visit(real, new Way(top, new Readers.All(), false));
        Set<String> names = new HashSet<>();
        return new Tree(
                run.files.stream()
                        .filter(file -> names.add(file.name()))
                        .sorted(Comparator.comparing(ListedPath::name))
                        .toList(),
                new LinksAndFolders(
                        run.links.stream()
                                .map(link -> Map.entry(link.name, link.target))
                                .toList(),
                        run.emptyFolders),
                run.links.stream()
                        .map(Link::remark)
                        .filter(remark -> !remark.isEmpty())
                        .sorted()
                        .toList());
    }

    private String name(Way way) {
        return String.valueOf(
                way.typed.equals(top)
                        ? top.getFileName()
                        : way.typed.subpath(top.getNameCount(), way.typed.getNameCount()));
    }

    /** Resolves the links of a path as far as it exists. It goes name by name, because several paths may pass through one link. */
    private Path destination(Path path, AtomicInteger hops) throws IOException {
        Path parent = path.getParent();
        if (parent == null || resolved.containsKey(path)) {
            return resolved.getOrDefault(path, path);
        }
        Path last = destination(parent, hops).resolve(path.getFileName());
        Path real = resolved.get(last);
        if (real == null) {
            real = Files.isSymbolicLink(last) && hops.incrementAndGet() <= InnerLinks.HOPS_MAX
                    ? destination(target(last), hops)
                    : last;
            if (hops.get() <= InnerLinks.HOPS_MAX && Files.isDirectory(real)) {
                real = real.toRealPath();
                resolved.put(last, real);
            }
        }
        return real;
    }

    /** The JDK keeps a link's redundant slashes in the names of its target, and the kernel would follow {@code latest/} itself. */
    private static Path target(Path link) throws IOException {
        Path target = link.resolveSibling(Files.readSymbolicLink(link));
        String text = target.toString();
        return text.endsWith("/") || text.contains("//")
                ? Path.of(URI.create("file://" + target.toUri().getRawPath().replaceAll("/+", "/")))
                : target;
    }

    private static void checkEncoding(Path path) throws IOException {
        try {
            if (Path.of(path.toString()).equals(path)) {
                return;
            }
        } catch (InvalidPathException e) {
            // The locale cannot even encode the replacement character.
        }
        throw new IOException("the name " + path.toUri().getRawPath() + " is not valid in the encoding "
                + System.getProperty("sun.jnu.encoding")
                + ": rename it, or add --exclude for it with ? in place of each invalid byte");
    }

    private final class Run {
        private final List<ListedPath> files = new ArrayList<>();
        private final List<Link> links = new ArrayList<>();
        private final List<String> emptyFolders = new ArrayList<>();
        private final InnerLinks inner;
        private final Set<Path> entered = new HashSet<>();
        private final Readers.Finder rights =
                new Readers.Finder(mounts, folder -> places.apply(folder) == Place.INSIDE);

        Run(InnerLinks inner) {
            this.inner = inner;
        }

        /** Only the last name of the path may be a link. */
        private void visit(Path path, Way way) throws IOException {
            steps.incrementAndGet();
            boolean isSelected = filter.selects(name(way));
            boolean mayEnter = way.typed.equals(top) || filter.maySelectBelow(name(way));
            if (!isSelected && !mayEnter) {
                return;
            }
            BasicFileAttributes attributes =
                    Files.readAttributes(path, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
            if (attributes.isSymbolicLink()) {
                visitLink(path, way, isSelected, mayEnter);
            } else if (attributes.isDirectory()) {
                if (mayEnter) {
                    visitFolder(path, way);
                }
            } else if (isSelected) {
                if (!attributes.isRegularFile()) {
                    throw new IOException(way.typed + " is not a regular file: remove it, or add --exclude for it");
                }
                addFile(path, way);
            }
        }

        private void visitFolder(Path folder, Way way) throws IOException {
            if (!entered.add(folder)) {
                throw new FileSystemLoopException(way.typed.toString());
            }
            try (DirectoryStream<Path> entries = Files.newDirectoryStream(folder)) {
                Readers readers = way.readers.and(rights.ofFolder(folder));
                boolean isEmpty = true;
                for (Path entry : entries) {
                    if (!Bookkeeping.isName(entry.getFileName().toString())) {
                        isEmpty = false;
                        visit(entry, new Way(way.typed.resolve(entry.getFileName()), readers, way.hasLeft));
                    }
                }
                if (isEmpty && !way.typed.equals(top) && filter.selectsEmpty(name(way))) {
                    checkAddable(folder, way);
                    emptyFolders.add(name(way));
                }
            } catch (DirectoryIteratorException e) {
                throw e.getCause();
            } finally {
                entered.remove(folder);
            }
        }

        private void visitLink(Path link, Way way, boolean isSelected, boolean mayEnter) throws IOException {
            Path kept = keptLinks.get(name(way));
            if (kept != null) {
                links.add(new Link(name(way), kept, ""));
                return;
            }
            Path real = destination(link, new AtomicInteger());
            boolean isFolder = Files.isDirectory(real);
            if (isFolder ? !mayEnter : !isSelected) {
                return;
            }
            Path text = Files.readSymbolicLink(link);
            Path absolute = text.isAbsolute() ? target(link) : real;
            // Release 0.5.0 followed every link, or made it absolute.
            Optional<Path> existing = copy.map(folder -> folder.resolve(top.relativize(way.typed)))
                    .filter(there -> Files.exists(there, LinkOption.NOFOLLOW_LINKS));
            boolean wasFollowed =
                    existing.filter(there -> !Files.isSymbolicLink(there)).isPresent();
            boolean wasAbsolute = existing.isPresent()
                    && !wasFollowed
                    && Files.readSymbolicLink(existing.get()).equals(absolute);
            if (way.hasLeft || way.typed.equals(top)) {
                follow(real, new Way(way.typed, way.readers, leavesShares(real, wasFollowed)));
            } else if (dangles(real)) {
                addLink(way, wasAbsolute ? absolute : text, "which does not exist");
            } else if (!wasFollowed && !wasAbsolute && inner.worksInCopy(Path.of(name(way)))) {
                addLink(way, text, "");
                if (isFolder) {
                    keptLinks.put(name(way), text);
                }
            } else if (!leavesShares(real, wasFollowed)) {
                if (wasAbsolute) {
                    addLink(way, absolute, "as it is in the folder");
                } else {
                    follow(real, way);
                }
            } else if (!tryFollow(real, new Way(way.typed, way.readers, true))) {
                checkEncoding(absolute);
                addLink(way, absolute, "which is in no share");
            }
        }

        private static boolean dangles(Path real) {
            Path parent = real.getParent();
            return Files.notExists(real)
                    || Files.isSymbolicLink(real)
                    || (parent != null && !Files.exists(real) && (Files.isRegularFile(parent) || dangles(parent)));
        }

        /** Without the daemon, the command can copy from any path. */
        private boolean leavesShares(Path real, boolean wasFollowed) throws IOException {
            Path folder = Files.isDirectory(real) ? real : real.resolveSibling("");
            return switch (places.apply(folder)) {
                case INSIDE -> false;
                case OUTSIDE -> true;
                case UNLISTED -> !wasFollowed && (places.apply(inner.top) == Place.INSIDE || !isNearTree(folder));
                case UNKNOWN -> !wasFollowed && !isNearTree(folder);
            };
        }

        /** Stands in for the shares: the tree's file system, below the same top-level folder. */
        private boolean isNearTree(Path folder) throws IOException {
            return inner.top.getNameCount() > 0
                    && folder.startsWith("/" + inner.top.getName(0))
                    && Files.exists(folder)
                    && Files.getAttribute(folder, "unix:dev").equals(Files.getAttribute(inner.top, "unix:dev"));
        }

        private void addLink(Way way, Path target, String why) throws IOException {
            checkAddable(way.typed, way);
            links.add(new Link(
                    name(way), target, why.isEmpty() ? "" : name(way) + " stays a link to " + target + ", " + why));
        }

        private void follow(Path real, Way way) throws IOException {
            if (Files.notExists(real) || Files.isSymbolicLink(real)) {
                throw new IOException(way.typed + " is a broken link: remove it, or add --exclude for it");
            }
            visit(real, way);
        }

        /** Follows a link out of the shares if all files behind it can be pulled, for example because they are links into a share. */
        private boolean tryFollow(Path real, Way way) {
            int filesBefore = files.size();
            int linksBefore = links.size();
            int foldersBefore = emptyFolders.size();
            try {
                follow(real, way);
                if (files.size() > filesBefore || links.size() > linksBefore || !filter.selects(name(way))) {
                    return true;
                }
            } catch (IOException e) {
                files.subList(filesBefore, files.size()).clear();
                links.subList(linksBefore, links.size()).clear();
            }
            emptyFolders.subList(foldersBefore, emptyFolders.size()).clear();
            return false;
        }

        private void checkAddable(Path real, Way way) throws IOException {
            checkEncoding(way.typed);
            checkEncoding(real);
            if (files.size() + links.size() == FILES_MAX || emptyFolders.size() == FILES_MAX) {
                throw new IOException(top + " has more than " + FILES_MAX + " files: select some with --include");
            }
        }

        /** A filter can select a file through a link that the copy has already. The file is then compared under its real name. */
        private String nameInCopy(Path real, Way way) throws IOException {
            if (copy.isEmpty() || filter.selectsAll() || !real.startsWith(inner.top)) {
                return name(way);
            }
            Path realName = inner.top.relativize(real);
            Path there = copy.get().resolve(name(way));
            return !realName.toString().equals(name(way))
                            && Files.exists(there)
                            && there.toRealPath().equals(copy.get().toRealPath().resolve(realName))
                    ? realName.toString()
                    : name(way);
        }

        private void addFile(Path real, Way way) throws IOException {
            checkAddable(real, way);
            try (Descriptor file = Descriptor.open(real)) {
                Consistency consistency = mounts.of(file);
                if (way.hasLeft && consistency != Consistency.NO_CTIME) { // those are copied directly
                    throw new IOException(real + " is in no share");
                }
                files.add(new ListedPath(
                        way.typed,
                        real,
                        nameInCopy(real, way),
                        FileStatus.of(file),
                        consistency,
                        FileStatus.device(file),
                        way.readers.and(rights.ofFile(file))));
            }
        }
    }
}
