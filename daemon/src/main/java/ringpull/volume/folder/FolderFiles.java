package ringpull.volume.folder;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileVisitOption;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.files.PartFiles;
import ringpull.core.files.PathFilter;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.ManifestJson;

/** The files that {@code ringpull add} takes from a path. Symbolic links count as their targets, as in the cache of Hugging Face. */
public final class FolderFiles {
    private static final String STAMP = "unix:dev,ino,size,lastModifiedTime,ctime,mode";
    private static final int OWNER_EXECUTES = 0100;

    private final Path source;
    private final PathFilter filter;
    private final List<File> files = new ArrayList<>();
    private final List<String> emptyFolders = new ArrayList<>();
    private final List<Path> partFiles = new ArrayList<>();
    private final Set<Object> inodes = new HashSet<>();

    private long distinctBytes;

    /**
     * A file as it was when the folder was listed.
     *
     * @param name relative to the folder
     * @param stamp changes when the file is written or replaced, even if its size and modification time are restored
     */
    public record File(Path path, String name, long sizeBytes, boolean isExecutable, Digest stamp) {
        /** @param now its path, or that of an open descriptor */
        public void checkUnchanged(Path now) throws IOException {
            try {
                if (!stamp.equals(hash(Files.readAttributes(now, STAMP)))) {
                    throw new Changed(path, "changed");
                }
            } catch (NoSuchFileException e) {
                throw new Changed(path, "vanished");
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

    private FolderFiles(Path source, PathFilter filter) {
        this.filter = filter;
        this.source = source;
    }

    /**
     * @param filter selects by the paths below the folder. The other files are not opened, and may change
     * @throws IOException if there are no files, if one cannot be added, or if a limit is exceeded
     */
    public static FolderFiles of(Path path, PathFilter filter) throws IOException {
        FolderFiles found = list(path, filter);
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

    private static FolderFiles list(Path path, PathFilter filter) throws IOException {
        FolderFiles found = new FolderFiles(path, filter);
        if (Files.isDirectory(path)) {
            found.walk(path);
        } else {
            String name = String.valueOf(path.toAbsolutePath().normalize().getFileName());
            found.add(path, name, Files.readAttributes(path, BasicFileAttributes.class));
        }
        found.files.sort(Comparator.comparing(File::path));
        found.emptyFolders.sort(Comparator.naturalOrder());
        return found;
    }

    /** Lists the path again. If nothing differs, all files had the content that was read at one and the same time. */
    public void checkUnchanged() throws IOException {
        for (File file : files) {
            file.checkUnchanged(file.path);
        }
        FolderFiles now = list(source, filter);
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
        return entries;
    }

    private Path pathOf(String name) {
        return Files.isDirectory(source) ? source.resolve(name) : source;
    }

    private void walk(Path top) throws IOException {
        Files.walkFileTree(top, EnumSet.of(FileVisitOption.FOLLOW_LINKS), Integer.MAX_VALUE, new SimpleFileVisitor<>() {
            private boolean isEmpty;

            @Override
            public FileVisitResult preVisitDirectory(Path folder, BasicFileAttributes attributes) {
                if (!folder.equals(top) && Bookkeeping.isName(String.valueOf(folder.getFileName()))) {
                    return FileVisitResult.SKIP_SUBTREE;
                }
                if (isLeftOut(folder)) {
                    isEmpty = false;
                    return FileVisitResult.SKIP_SUBTREE;
                }
                isEmpty = true;
                return FileVisitResult.CONTINUE;
            }

            private boolean isLeftOut(Path folder) {
                return !folder.equals(top)
                        && !filter.maySelectBelow(top.relativize(folder).toString());
            }

            @Override
            public FileVisitResult visitFileFailed(Path file, IOException failure) throws IOException {
                boolean isWanted = (file.equals(top) || Files.isDirectory(file))
                        ? !isLeftOut(file)
                        : filter.selects(top.relativize(file).toString());
                if (isWanted) {
                    throw failure;
                }
                isEmpty = false;
                return FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) throws IOException {
                add(file, top.relativize(file).toString(), attributes);
                isEmpty &= PartFiles.isPart(file);
                return checkCount(top);
            }

            @Override
            public FileVisitResult postVisitDirectory(Path folder, @Nullable IOException failure) throws IOException {
                if (failure != null) {
                    throw failure;
                }
                if (isEmpty
                        && !folder.equals(top)
                        && filter.selectsEmpty(top.relativize(folder).toString())) {
                    emptyFolders.add(checked(top.relativize(folder).toString(), folder));
                }
                isEmpty = false;
                return checkCount(top);
            }
        });
    }

    private FileVisitResult checkCount(Path top) throws IOException {
        if (files.size() + emptyFolders.size() > ManifestJson.FILES_MAX) {
            throw new IOException(top + " exceeds the limit of " + ManifestJson.FILES_MAX
                    + " files and empty folders: add its subfolders one by one");
        }
        return FileVisitResult.CONTINUE;
    }

    private void add(Path file, String name, BasicFileAttributes attributes) throws IOException {
        if (!filter.selects(name)) {
            return;
        }
        if (PartFiles.isPart(file)) {
            partFiles.add(file);
            return;
        }
        if (!attributes.isRegularFile()) {
            throw new IOException(file + " is not a regular file, or is a broken link");
        }
        if (attributes.size() > Chunk.BLOB_BYTES_MAX) {
            throw new IOException(file + " has " + attributes.size() + " bytes, and the limit for one file is "
                    + Chunk.BLOB_BYTES_MAX);
        }
        Files.newByteChannel(file).close(); // makes NFS refresh its cached attributes
        Map<String, Object> stamp = Files.readAttributes(file, STAMP);
        boolean isExecutable = stamp.get("mode") instanceof Integer mode && (mode & OWNER_EXECUTES) != 0;
        long sizeBytes = stamp.get("size") instanceof Long size ? size : attributes.size();
        files.add(new File(file, checked(name, file), sizeBytes, isExecutable, hash(stamp)));
        if (inodes.add(attributes.fileKey())) {
            distinctBytes += attributes.size();
        }
    }

    /** The attributes themselves would take ten times the memory. */
    private static Digest hash(Map<String, Object> attributes) {
        return Digest.of(new TreeMap<>(attributes).toString().getBytes(StandardCharsets.UTF_8));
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

    /** The incomplete files of {@code pull --to}, which are left out. */
    public List<Path> partFiles() {
        return List.copyOf(partFiles);
    }

    /**
     * The space that the files, their manifest and its config need in the store. Links to the same file count once.
     *
     * @throws IOException if the manifest would exceed its size limit
     */
    public long storeBytes() throws IOException {
        FolderManifest manifest = new FolderManifest();
        files.forEach(
                file -> manifest.add(file.name(), ContentPart.UNKNOWN_DIGEST, file.sizeBytes(), file.isExecutable()));
        emptyFolders.forEach(manifest::addFolder);
        AtomicLong listBytes = new AtomicLong();
        var _ = manifest.store(blob -> {
            listBytes.addAndGet(blob.length);
            return ContentPart.UNKNOWN_DIGEST;
        });
        return distinctBytes + listBytes.get();
    }
}
