package ringpull.volume.list;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import ringpull.core.files.WeightFiles;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.ListedLinks;
import ringpull.host.os.FileStatus;
import ringpull.host.os.Inode;

/**
 * The files, links and empty folders that {@code ringpull add} takes from a path.
 *
 * <p>A tree is packed if it has more than {@link Pack#TREE_FILES} small files, counting a file once for each path that leads to it. A
 * model's folder is an unpacked one with weights at its top. It has no times, so that the same weights always give the same version.
 */
public final class FolderFiles {
    private final Path source;
    private final TreeRules rules;
    private final TreeWalk found;
    private final Map<String, File> byPath = new LinkedHashMap<>();
    private final Optional<String> linkProblem;
    private final boolean isPacked;
    private final boolean isModel;
    private final boolean keepsTimes;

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

        /**
         * Compares all but the ctime, which a new hard link changes too.
         *
         * @param now its path, or that of an open descriptor
         */
        public void checkUnchanged(Path now) throws IOException {
            Inode inode = Inode.behind(now).orElseThrow(() -> new Changed(path, "vanished"));
            if (!withoutCtime(inode).equals(withoutCtime(stamp))) {
                throw new Changed(path, "changed");
            }
        }
    }

    private static Inode withoutCtime(Inode inode) {
        FileStatus status = inode.status();
        return new Inode(
                inode.device(),
                new FileStatus(
                        status.inode(),
                        status.owner(),
                        status.mode(),
                        status.sizeBytes(),
                        status.modified(),
                        Instant.EPOCH,
                        status.isEncrypted()));
    }

    /** The folder is no longer what was listed. */
    public static final class Changed extends IOException {
        public Changed(Path file, String how) {
            super(file + " " + how + " while the files were read, so nothing was added. Run the command again when"
                    + " nothing writes to them");
        }
    }

    private FolderFiles(Path source, TreeRules rules) throws IOException {
        this.source = source;
        this.rules = rules;
        found = TreeWalk.of(source, rules);
        found.files.forEach(file -> byPath.put(file.name, file));
        ListedLinks listed = new ListedLinks(byPath.keySet(), found.emptyFolders, found.links, _ -> false);
        linkProblem = listed.problem();
        listed.reached().forEach((path, name) -> byPath.put(path, byPath.get(name)));
        isPacked = byPath.values().stream().filter(File::isSmall).count() > Pack.TREE_FILES;
        isModel = !isPacked && hasWeightsAtTop();
        keepsTimes = !isModel && Files.isDirectory(source);
    }

    /** Among Python's packages, a file that ends with {@code .pth} lists paths. */
    private boolean hasWeightsAtTop() {
        boolean hasPackages = byPath.keySet().stream()
                .anyMatch(path -> path.startsWith(".dist-info/", path.indexOf('/') - ".dist-info".length()));
        return Stream.concat(byPath.keySet().stream(), found.links.keySet().stream())
                .anyMatch(path ->
                        !path.contains("/") && WeightFiles.matches(path) && !(hasPackages && path.endsWith(".pth")));
    }

    /** @throws IOException if there are no files, if the rules refuse an entry, or if a limit is exceeded */
    public static FolderFiles of(Path path, TreeRules rules) throws IOException {
        FolderFiles tree = new FolderFiles(path, rules);
        tree.checkLinks();
        tree.checkHasFiles();
        tree.checkPrivateFiles();
        return tree;
    }

    private void checkLinks() throws IOException {
        if (!found.outside.isEmpty() && rules.outerLinks() == TreeRules.OuterLinks.REFUSE) {
            throw new IOException("links lead out of " + source + ": " + describe(found.outside)
                    + ". Pass --links keep to keep them as links, --links follow to add their targets, which every"
                    + " reader of the folder then gets, or --exclude to leave them out");
        }
        List<String> broken = found.dangling.stream()
                .filter(name -> isModel || WeightFiles.matches(name))
                .toList();
        if (!broken.isEmpty()) {
            throw new IOException(source + " has a broken link in place of a model's file: " + describe(broken)
                    + ". Repair it, or leave it out with --exclude");
        }
    }

    private String describe(Collection<String> links) {
        return TreeRules.some(links.stream()
                .map(name -> name + " -> " + found.links.get(name))
                .toList());
    }

    private void checkHasFiles() throws IOException {
        if (!found.files.isEmpty()) {
            return;
        }
        if (!found.omitted.isEmpty()) {
            throw new IOException(
                    source + " has no files beside " + TreeRules.some(found.omitted) + ", which only --all-files adds");
        }
        if (!rules.filter().selectsAll()) {
            throw new IOException("the patterns select no file of " + source
                    + ". A pattern must match a whole path below the folder, such as 'optimizer.*'");
        }
        throw new IOException(
                source + (found.partFiles.isEmpty() ? " has no files" : " has only incomplete files of pull --to"));
    }

    private void checkPrivateFiles() throws IOException {
        SortedSet<String> closed = found.privacy.find();
        if (!closed.isEmpty() && !rules.takesAllFiles()) {
            throw new IOException("copies and mounts of " + source
                    + " would open what is more private than the rest of it: " + TreeRules.some(closed)
                    + ". Leave each out with --exclude, in which a folder's name ends with a slash, or pass"
                    + " --all-files");
        }
    }

    /**
     * Lists the path again, and fails if it differs. Returns the files that have only another ctime, which the caller must read again. If
     * their bytes are the same, all files had the content that was read at one and the same time.
     */
    public List<File> checkUnchanged() throws IOException {
        if (!Files.isDirectory(source)) {
            found.files.getFirst().checkUnchanged(found.files.getFirst().path);
        }
        TreeWalk now = TreeWalk.of(source, rules);
        Map<String, Object> before = entries(found);
        for (Map.Entry<String, Object> entry : entries(now).entrySet()) {
            Object old = before.remove(entry.getKey());
            boolean isSame = (old instanceof Inode was && entry.getValue() instanceof Inode is)
                    ? withoutCtime(was).equals(withoutCtime(is))
                    : entry.getValue().equals(old);
            if (!isSame) {
                throw new Changed(pathOf(entry.getKey()), old == null ? "appeared" : "changed");
            }
        }
        if (!before.isEmpty()) {
            throw new Changed(pathOf(before.keySet().iterator().next()), "vanished");
        }
        return now.files.stream()
                .filter(file -> !file.equals(byPath.get(file.name)))
                .toList();
    }

    private static Map<String, Object> entries(TreeWalk walk) {
        Map<String, Object> entries = new LinkedHashMap<>();
        walk.files.forEach(file -> entries.put(file.name, file.stamp));
        walk.emptyFolders.forEach(name -> entries.put(name, "folder"));
        walk.links.forEach((name, target) -> entries.put(name, Path.of(target)));
        return entries;
    }

    private Path pathOf(String name) {
        return Files.isDirectory(source) ? source.resolve(name) : source;
    }

    /** What the user should know about the entries that are left out, or that may not work in a copy. */
    public List<String> notes() {
        List<String> notes = new ArrayList<>();
        found.partFiles.forEach(part -> notes.add("ignored " + part + ", an incomplete file of pull --to"));
        if (!found.omitted.isEmpty()) {
            notes.add("left out " + TreeRules.some(found.omitted) + ", which only --all-files adds");
        }
        if (!found.dangling.isEmpty()) {
            notes.add("kept links that have no target here: " + describe(found.dangling));
        }
        if (isModel && linkProblem.isPresent()) {
            notes.add("loaders will refuse this model, because " + linkProblem.get());
        }
        return notes;
    }

    public List<File> files() {
        return List.copyOf(found.files);
    }

    /** Has each file under its name, and under the paths that lead to it through links. */
    Map<String, File> byPath() {
        return Collections.unmodifiableMap(byPath);
    }

    public List<String> emptyFolders() {
        return List.copyOf(found.emptyFolders);
    }

    /** The targets of the links that are kept, by their paths. */
    public SortedMap<String, String> links() {
        return Collections.unmodifiableSortedMap(found.links);
    }

    public boolean isPacked() {
        return isPacked;
    }

    /** False for a model's folder, and for a single file. */
    public boolean keepsTimes() {
        return keepsTimes;
    }

    public List<Pack> packs() {
        return isPacked ? Pack.of(found.files.stream().filter(File::isSmall).toList()) : List.of();
    }

    /** The files that are blobs of their own. */
    public List<File> singleFiles() {
        return found.files.stream().filter(file -> !isPacked || !file.isSmall()).toList();
    }

    /**
     * The space that the files, their manifest and its config need in the store. Links to the same file count once, unless it is packed.
     *
     * @throws IOException if the manifest would exceed its size limit
     */
    public long storeBytes() throws IOException {
        FolderManifest manifest = new FolderManifest(isPacked, keepsTimes);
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
