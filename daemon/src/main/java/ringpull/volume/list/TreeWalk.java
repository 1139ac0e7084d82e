package ringpull.volume.list;

import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileSystemLoopException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import ringpull.core.blob.Chunk;
import ringpull.core.files.PartFiles;
import ringpull.core.files.PathFilter;
import ringpull.core.files.ToolFolders;
import ringpull.core.manifest.ManifestJson;
import ringpull.host.os.Descriptor;
import ringpull.host.os.FileStatus;
import ringpull.host.os.Inode;
import ringpull.volume.list.FolderFiles.Changed;
import ringpull.volume.list.TreePrivacy.Gate;

/**
 * One listing of what {@code ringpull add} takes from a path. It identifies each file through the descriptor of its folder, and the reader
 * checks that identity. So the folder's owner gains nothing by replacing an entry with a link meanwhile.
 */
final class TreeWalk {
    final List<FolderFiles.File> files = new ArrayList<>();
    final List<String> emptyFolders = new ArrayList<>();

    /** The targets of the links that stay links. */
    final SortedMap<String, String> links = new TreeMap<>();

    /** Those of the links that have no target, and those that leave the tree. */
    final SortedSet<String> dangling = new TreeSet<>();

    final SortedSet<String> outside = new TreeSet<>();

    /** The {@link ToolFolders} that are left out. */
    final SortedSet<String> omitted = new TreeSet<>();

    /** The incomplete files of {@code pull --to}, which are left out too. */
    final List<Path> partFiles = new ArrayList<>();

    final TreePrivacy privacy = new TreePrivacy();

    private final Path source;
    private final Path top;
    private final TreeRules rules;
    private final PathFilter filter;
    private final TreeLinks classifier;

    /** The devices and inodes of the folders on the way. */
    private final Set<List<Long>> entered = new HashSet<>();

    private TreeWalk(Path source, Path top, TreeRules rules) {
        this.source = source;
        this.top = top;
        this.rules = rules;
        this.filter = rules.filter();
        this.classifier = new TreeLinks(top, rules);
    }

    /** The path itself may be a link. */
    static TreeWalk of(Path source, TreeRules rules) throws IOException {
        TreeWalk walk = new TreeWalk(source, source.toRealPath(), rules);
        if (Files.isDirectory(walk.top)) {
            walk.walk(walk.top, "", TreePrivacy.OPEN);
        } else {
            String name = String.valueOf(source.toAbsolutePath().normalize().getFileName());
            if (walk.filter.selects(name) && PartFiles.isPart(source)) {
                walk.partFiles.add(source);
            } else if (walk.filter.selects(name)) {
                var _ = walk.add(source, name, walk.top);
            }
        }
        walk.files.sort(Comparator.comparing(FolderFiles.File::path));
        walk.emptyFolders.sort(Comparator.naturalOrder());
        return walk;
    }

    /** @param at leads to the folder, and does not end with a link */
    private void walk(Path at, String name, Gate above) throws IOException {
        Path folder = source.resolve(name);
        try (Descriptor open = open(at, folder)) {
            Inode inode = Inode.of(open);
            List<Long> key = List.of(inode.device(), inode.status().inode());
            if (!entered.add(key)) {
                throw new FileSystemLoopException(folder.toString());
            }
            Gate gate = name.isEmpty() ? above : above.then(name, inode.status());
            boolean isEmpty = true;
            for (Path entry : entries(open)) {
                Path fileName = Objects.requireNonNull(entry.getFileName());
                isEmpty &= !visit(entry, folder.resolve(fileName), (name.isEmpty() ? "" : name + "/") + fileName, gate);
                checkCount();
            }
            if (isEmpty && !name.isEmpty() && filter.selectsEmpty(name)) {
                emptyFolders.add(checked(name, folder).toString());
            }
            entered.remove(key);
        }
    }

    private static Descriptor open(Path at, Path folder) throws IOException {
        try {
            return Descriptor.openFolderItself(at);
        } catch (IOException e) {
            try (var _ = Files.newDirectoryStream(folder)) {
                // Opening it names the cause.
            }
            throw new Changed(folder, "changed");
        }
    }

    private static List<Path> entries(Descriptor folder) throws IOException {
        List<Path> entries = new ArrayList<>();
        try (DirectoryStream<Path> stream = Files.newDirectoryStream(folder.path())) {
            stream.forEach(entries::add);
        } catch (DirectoryIteratorException e) {
            throw e.getCause();
        }
        return entries;
    }

    /**
     * Returns false for what {@code pull --to} has left in a folder, which is then still empty.
     *
     * @param at leads through the descriptor of the entry's folder
     * @param path as the user knows it
     */
    private boolean visit(Path at, Path path, String name, Gate above) throws IOException {
        Optional<FileStatus> found = Inode.at(at).map(Inode::status);
        boolean isLink = found.filter(FileStatus::isLink).isPresent();
        boolean isFolder = isLink
                ? Files.isDirectory(at)
                : found.filter(FileStatus::isFolder).isPresent();
        if (isFolder ? Bookkeeping.isName(String.valueOf(path.getFileName())) : PartFiles.isPart(path)) {
            if (!isFolder && filter.selects(name)) {
                partFiles.add(path);
            }
            return false;
        }
        if (!(isFolder ? filter.maySelectBelow(name) : filter.selects(name))) {
            return true;
        }
        if (rules.omits(name) || (isFolder && isOmittedUnderOtherName(at))) {
            omitted.add(name);
        } else if (isLink) {
            visitLink(path, name, above);
        } else if (isFolder) {
            walk(at, name, above);
        } else {
            privacy.add(name, add(path, name, at), above, false);
        }
        return true;
    }

    /** A link may have given {@code .cache} another name. */
    private boolean isOmittedUnderOtherName(Path at) throws IOException {
        return at.endsWith("huggingface")
                && rules.omits(at.resolveSibling("").toRealPath().getFileName() + "/" + at.getFileName());
    }

    private void visitLink(Path path, String name, Gate above) throws IOException {
        TreeLinks.Link link = classifier.classify(checked(name, path));
        switch (link.kind()) {
            case WORKS_IN_COPY -> keep(path, name, link);
            case DANGLING -> {
                dangling.add(name);
                keep(path, name, link);
            }
            case INTO_TREE, INTO_HUB_CACHE -> followChecked(path, name, link, above);
            case OUTSIDE -> {
                if (!new PathFilter(List.of(), filter.exclude()).selects(name)) {
                    return; // the pattern names a link to a folder, and not the paths below it
                }
                if (rules.outerLinks() == TreeRules.OuterLinks.FOLLOW) {
                    follow(path.toRealPath(), path, name, above, false);
                } else {
                    outside.add(name);
                    keep(path, name, link);
                }
            }
        }
    }

    private void keep(Path path, String name, TreeLinks.Link link) throws IOException {
        if (!TreeLinks.isValid(link.text())) {
            throw new IOException("the target of the link " + path
                    + " is too long, has control characters, or is not valid UTF-8. Change or exclude it");
        }
        links.put(name, Path.of(link.text().toString()).toString());
    }

    /** Follows a link to the very place for which it was classified. */
    private void followChecked(Path path, String name, TreeLinks.Link link, Gate above) throws IOException {
        Path real = link.real()
                .orElseThrow(() -> new IOException(
                        path + " is a broken link: the hub's cache lacks its file. Download it again, or exclude it"));
        boolean isHubBlob = link.kind() == TreeLinks.Kind.INTO_HUB_CACHE;
        if (!isHubBlob && rules.omitsLinkTo(top.relativize(real).toString())) {
            omitted.add(name);
            return;
        }
        if (real.equals(top)) {
            throw new FileSystemLoopException(path.toString());
        }
        Path parent = real.resolveSibling("");
        Gate gate = above;
        for (Path folder = parent; !isHubBlob && !folder.equals(top); folder = folder.resolveSibling("")) {
            Gate behind = gate.then(
                    name,
                    Inode.at(folder)
                            .orElseThrow(() -> new Changed(path, "changed"))
                            .status());
            gate = behind.equals(gate) ? gate : new Gate(behind.readers(), name, behind.mode());
        }
        try (Descriptor open = open(parent, parent)) {
            if (!open.path().toRealPath().equals(parent)) {
                throw new Changed(path, "changed");
            }
            follow(open.path().resolve(real.getFileName()), path, name, gate, isHubBlob);
        }
    }

    private void follow(Path at, Path path, String name, Gate above, boolean isHubBlob) throws IOException {
        if (!isHubBlob && Files.isDirectory(at, LinkOption.NOFOLLOW_LINKS)) {
            walk(at, name, above);
        } else {
            privacy.add(name, add(path, name, at), above, isHubBlob);
        }
    }

    private void checkCount() throws IOException {
        if (files.size() + emptyFolders.size() + links.size() > ManifestJson.FILES_MAX) {
            throw new IOException(source + " exceeds the limit of " + ManifestJson.FILES_MAX
                    + " files and empty folders: add its subfolders one by one");
        }
    }

    private FileStatus add(Path path, String name, Path at) throws IOException {
        String valid = checked(name, path).toString();
        if (!Files.isRegularFile(at, LinkOption.NOFOLLOW_LINKS)) {
            var _ = Files.readAttributes(path, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS); // names the cause
            throw new IOException(path + " is not a regular file");
        }

        Files.newByteChannel(path).close(); // makes NFS refresh its cached attributes
        Inode stamp = Inode.at(at)
                .filter(inode -> inode.status().isRegular())
                .orElseThrow(() -> new Changed(path, "vanished"));
        if (stamp.status().sizeBytes() > Chunk.BLOB_BYTES_MAX) {
            throw new IOException(path + " has " + stamp.status().sizeBytes() + " bytes, and the limit for one file is "
                    + Chunk.BLOB_BYTES_MAX);
        }
        files.add(new FolderFiles.File(path, valid, stamp));
        return stamp.status();
    }

    private static RelativePath checked(String name, Path file) throws IOException {
        try {
            // Bytes that are not UTF-8 do not survive the conversion to text.
            if (name.indexOf('\uFFFD') >= 0 && !file.endsWith(name)) {
                throw new IllegalArgumentException("a name that is not valid UTF-8");
            }
            return RelativePath.parse(name);
        } catch (IllegalArgumentException e) {
            throw new IOException(e.getMessage() + ": " + file + ". Rename it", e);
        }
    }
}
