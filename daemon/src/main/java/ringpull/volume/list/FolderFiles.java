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
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import ringpull.core.blob.Chunk;
import ringpull.core.files.PartFiles;
import ringpull.core.files.PathFilter;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.ManifestJson;
import ringpull.host.os.Inode;

/**
 * The files that {@code ringpull add} takes from a path.
 *
 * <p>Symbolic links count as their targets, as in the cache of Hugging Face. If that gives more than {@link Pack#TREE_FILES} small files,
 * the tree is packed, and then keeps the links that stay inside it. So a copy of either kind is added as the same kind again.
 */
public final class FolderFiles {
    private final Path source;
    private final PathFilter filter;
    private final List<File> files = new ArrayList<>();
    private final List<String> emptyFolders = new ArrayList<>();
    private final SortedMap<String, String> links = new TreeMap<>();

    /** Present if links are kept. */
    private final Optional<InnerLinks> inner;

    private boolean isPacked;
    private final List<Path> partFiles = new ArrayList<>();

    /**
     * A file as it was when the folder was listed.
     *
     * @param name relative to the folder
     * @param stamp changes when the file is written or replaced, even if its size and modification time are restored
     */
    public record File(Path path, String name, Inode stamp) {
        public long sizeBytes() {
            return stamp.status().sizeBytes();
        }

        public boolean isExecutable() {
            return stamp.status().isExecutable();
        }

        long modifiedSeconds() {
            return stamp.status().modified().getEpochSecond();
        }

        boolean isSmall() {
            return sizeBytes() <= Pack.FILE_BYTES_MAX;
        }

        /** @param now its path, or that of an open descriptor */
        public void checkUnchanged(Path now) throws IOException {
            Optional<Inode> found = Inode.behind(now);
            if (!found.equals(Optional.of(stamp))) {
                throw new Changed(path, found.isEmpty() ? "vanished" : "changed");
            }
        }
    }

    /** The folder is no longer what was listed. */
    public static final class Changed extends IOException {
        private Changed(Path file, String how) {
            super(file + " " + how + " while the files were read, so nothing was added. Run the command again when"
                    + " nothing writes to them");
        }
    }

    private FolderFiles(Path source, PathFilter filter, boolean keepsLinks) throws IOException {
        inner = keepsLinks && Files.isDirectory(source)
                ? Optional.of(new InnerLinks(source.toRealPath(), filter))
                : Optional.empty();
        this.filter = filter;
        this.source = source;
    }

    /**
     * @param filter selects by the paths below the folder. The other files are not opened, and may change
     * @throws IOException if there are no files, if one cannot be added, or if a limit is exceeded
     */
    public static FolderFiles of(Path path, PathFilter filter) throws IOException {
        FolderFiles found = list(path, filter, true);
        found.isPacked = found.hasManySmallFiles();
        if (!found.isPacked && !found.links.isEmpty()) {
            FolderFiles followed = list(path, filter, false);
            found.isPacked = followed.hasManySmallFiles();
            found = found.isPacked ? found : followed;
        }
        if (found.files.isEmpty() && !filter.selectsAll()) {
            throw new IOException("the patterns select no file of " + path
                    + ". A pattern must match a whole path below the folder, such as 'optimizer.*'");
        }
        if (found.files.isEmpty()) {
            throw new IOException(
                    path + (found.partFiles.isEmpty() ? " has no files" : " has only incomplete files of pull --to"));
        }
        return found;
    }

    private boolean hasManySmallFiles() {
        return files.stream().filter(File::isSmall).count() > Pack.TREE_FILES;
    }

    private static FolderFiles list(Path path, PathFilter filter, boolean keepsLinks) throws IOException {
        FolderFiles found = new FolderFiles(path, filter, keepsLinks);
        if (Files.isDirectory(path)) {
            found.walk(path, "", new HashSet<>());
        } else {
            String name = String.valueOf(path.toAbsolutePath().normalize().getFileName());
            found.add(path, name, Inode.behind(path));
        }
        found.files.sort(Comparator.comparing(File::path));
        found.emptyFolders.sort(Comparator.naturalOrder());
        return found;
    }

    /** Lists the path again. If nothing differs, all files had the content that was read at one and the same time. */
    public void checkUnchanged() throws IOException {
        if (!Files.isDirectory(source)) {
            files.getFirst().checkUnchanged(files.getFirst().path);
        }
        FolderFiles now = list(source, filter, inner.isPresent());
        Map<String, Object> before = entries();
        for (Map.Entry<String, Object> entry : now.entries().entrySet()) {
            Object old = before.remove(entry.getKey());
            if (!entry.getValue().equals(old)) {
                throw new Changed(pathOf(entry.getKey()), old == null ? "appeared" : "changed");
            }
        }
        if (!before.isEmpty()) {
            throw new Changed(pathOf(before.keySet().iterator().next()), "vanished");
        }
    }

    private Map<String, Object> entries() {
        Map<String, Object> entries = new LinkedHashMap<>();
        files.forEach(file -> entries.put(file.name, file.stamp));
        emptyFolders.forEach(name -> entries.put(name, "folder"));
        links.forEach((name, target) -> entries.put(name, Path.of(target)));
        return entries;
    }

    private Path pathOf(String name) {
        return Files.isDirectory(source) ? source.resolve(name) : source;
    }

    /** @param above the folders on the way */
    private void walk(Path folder, String name, Set<Object> above) throws IOException {
        Object key = Files.readAttributes(folder, BasicFileAttributes.class).fileKey();
        if (!above.add(key)) {
            throw new FileSystemLoopException(folder.toString());
        }
        List<Path> entries = new ArrayList<>();
        try (DirectoryStream<Path> stream = Files.newDirectoryStream(folder)) {
            stream.forEach(entries::add);
        } catch (DirectoryIteratorException e) {
            throw e.getCause();
        }
        boolean isEmpty = true;
        for (Path entry : entries) {
            isEmpty &= !visit(entry, (name.isEmpty() ? "" : name + "/") + entry.getFileName(), above);
            checkCount();
        }
        if (isEmpty && !name.isEmpty() && filter.selectsEmpty(name)) {
            emptyFolders.add(checked(name, folder));
        }
        above.remove(key);
    }

    /** Returns false for what {@code pull --to} has left in a folder, which is then still empty. */
    private boolean visit(Path entry, String name, Set<Object> above) throws IOException {
        Optional<Inode> found = Inode.at(entry);
        boolean isLink = found.filter(inode -> inode.status().isLink()).isPresent();
        found = isLink ? Inode.behind(entry) : found;
        boolean isFolder = found.filter(inode -> inode.status().isFolder()).isPresent();
        if (isFolder ? Bookkeeping.isName(String.valueOf(entry.getFileName())) : PartFiles.isPart(entry)) {
            if (!isFolder && filter.selects(name)) {
                partFiles.add(entry);
            }
            return false;
        }
        if (!(isFolder ? filter.maySelectBelow(name) : filter.selects(name)) || (isLink && keep(entry, name))) {
            return true;
        }
        if (isFolder) {
            walk(entry, name, above);
        } else {
            add(entry, name, found);
        }
        return true;
    }

    /** Lists a link as such, if it would work in a copy, and its writer would accept it. */
    private boolean keep(Path link, String name) throws IOException {
        if (inner.isEmpty()) {
            return false;
        }
        Path target = Files.readSymbolicLink(link);
        boolean isKept = new RelativePath(checked(name, link)).canLinkTo(target.toString())
                && target.toString().indexOf('\uFFFD') < 0
                && inner.get().worksInCopy(Path.of(name));
        if (isKept) {
            links.put(name, Path.of(target.toString()).toString());
        }
        return isKept;
    }

    private void checkCount() throws IOException {
        if (files.size() + emptyFolders.size() + links.size() > ManifestJson.FILES_MAX) {
            throw new IOException(source + " exceeds the limit of " + ManifestJson.FILES_MAX
                    + " files and empty folders: add its subfolders one by one");
        }
    }

    private void add(Path file, String name, Optional<Inode> listed) throws IOException {
        if (!filter.selects(name)) {
            return;
        }
        if (PartFiles.isPart(file)) {
            partFiles.add(file);
            return;
        }
        String valid = checked(name, file);
        if (listed.filter(inode -> inode.status().isRegular()).isEmpty()) {
            var _ = Files.readAttributes(file, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS); // names the cause
            throw new IOException(file + " is not a regular file, or is a broken link");
        }

        Files.newByteChannel(file).close(); // makes NFS refresh its cached attributes
        File found = new File(file, valid, Inode.behind(file).orElseThrow(() -> new Changed(file, "vanished")));
        if (found.sizeBytes() > Chunk.BLOB_BYTES_MAX) {
            throw new IOException(file + " has " + found.sizeBytes() + " bytes, and the limit for one file is "
                    + Chunk.BLOB_BYTES_MAX);
        }
        files.add(found);
    }

    private static String checked(String name, Path file) throws IOException {
        try {
            // Bytes that are not UTF-8 do not survive the conversion to text.
            if (name.indexOf('\uFFFD') >= 0 && !file.endsWith(name)) {
                throw new IllegalArgumentException("a name that is not valid UTF-8");
            }
            return RelativePath.parse(name).toString();
        } catch (IllegalArgumentException e) {
            throw new IOException(e.getMessage() + ": " + file + ". Rename it", e);
        }
    }

    public List<File> files() {
        return List.copyOf(files);
    }

    public List<String> emptyFolders() {
        return List.copyOf(emptyFolders);
    }

    /** The targets of the links that are kept, by their paths. */
    SortedMap<String, String> links() {
        return Collections.unmodifiableSortedMap(links);
    }

    public boolean isPacked() {
        return isPacked;
    }

    public List<Pack> packs() {
        return isPacked ? Pack.of(files.stream().filter(File::isSmall).toList()) : List.of();
    }

    /** The files that are blobs of their own. */
    public List<File> singleFiles() {
        return files.stream().filter(file -> !isPacked || !file.isSmall()).toList();
    }

    /** The incomplete files of {@code pull --to}, which are left out. */
    public List<Path> partFiles() {
        return List.copyOf(partFiles);
    }

    /**
     * The space that the files, their manifest and its config need in the store. Links to the same file count once, unless it is packed.
     *
     * @throws IOException if the manifest would exceed its size limit
     */
    public long storeBytes() throws IOException {
        FolderManifest manifest = new FolderManifest(isPacked);
        List<Pack> packs = packs();
        singleFiles().forEach(file -> manifest.add(file, ContentPart.UNKNOWN_DIGEST));
        packs.forEach(pack -> manifest.add(
                pack,
                ContentPart.UNKNOWN_DIGEST,
                Collections.nCopies(pack.files().size(), ContentPart.UNKNOWN_DIGEST)));
        manifest.addLinksAndFolders(this);
        AtomicLong listBytes = new AtomicLong();
        var _ = manifest.store(blob -> {
            listBytes.addAndGet(blob.length);
            return ContentPart.UNKNOWN_DIGEST;
        });
        return listBytes.get()
                + packs.stream().mapToLong(Pack::sizeBytes).sum()
                + singleFiles().stream()
                        .map(File::stamp)
                        .distinct()
                        .mapToLong(inode -> inode.status().sizeBytes())
                        .sum();
    }
}
