package ringpull.cli.artifact;

import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import ringpull.core.files.PartFiles;
import ringpull.host.os.Descriptor;

/** The folder that receives the files. Nothing outside of it is written: no symbolic link in it is followed. */
final class TargetFolder implements AutoCloseable {
    private final Path shown;
    private final Descriptor root;

    /** The file keys of the folders from which abandoned part files have been removed. */
    private final Set<Object> swept = new HashSet<>();

    private long limitBytes = Long.MAX_VALUE;
    private String beyondLimit = "";
    private long spentBytes;

    private TargetFolder(Path shown, Descriptor root) {
        this.shown = shown;
        this.root = root;
    }

    /** Creates the folder if it is missing. */
    static TargetFolder open(Path folder) throws IOException {
        Files.createDirectories(folder.toAbsolutePath());
        return new TargetFolder(folder, Descriptor.openFolder(folder));
    }

    /** The path as the user entered it. */
    Path shown() {
        return shown;
    }

    boolean sharesFileSystem(Path other) {
        try {
            return Files.getAttribute(root.path(), "unix:dev").equals(Files.getAttribute(other, "unix:dev"));
        } catch (IOException e) {
            return false;
        }
    }

    /** @param message for {@link #spend} */
    void limit(long bytes, String message) {
        limitBytes = bytes;
        beyondLimit = message;
    }

    /**
     * Counts unpacked bytes.
     *
     * @throws IllegalArgumentException if they exceed the limit
     */
    void spend(long bytes) {
        if (bytes > limitBytes - spentBytes) {
            throw new IllegalArgumentException(beyondLimit);
        }
        spentBytes += bytes;
    }

    long spentBytes() {
        return spentBytes;
    }

    void syncFileSystem() throws IOException {
        root.syncFileSystem();
    }

    void checkSpace(long bytes) throws FreeSpace.Exhausted {
        FreeSpace.check(root, bytes);
    }

    /** Opens a folder in it, which is created if it is missing. The caller closes it. Its {@link Descriptor#path} survives renames. */
    Descriptor enter(List<String> names) throws IOException {
        return enter(names, _ -> {});
    }

    /** @param created receives each folder that did not exist */
    Descriptor enter(List<String> names, Consumer<RelativePath> created) throws IOException {
        Descriptor folder = Descriptor.openFolder(root.path());
        for (int depth = 1; depth <= names.size(); depth++) {
            try (Descriptor above = folder) {
                RelativePath path = new RelativePath(names.subList(0, depth));
                Path next = above.path().resolve(path.name());
                sweep(above);
                if (create(next, path)) {
                    created.accept(path);
                }
                folder = Descriptor.openFolderItself(next);
            }
        }
        sweep(folder);
        return folder;
    }

    private boolean create(Path folder, RelativePath path) throws IOException {
        try {
            Files.createDirectory(folder);
            return true;
        } catch (FileAlreadyExistsException e) {
            if (!Files.isDirectory(folder, LinkOption.NOFOLLOW_LINKS)) {
                throw new IOException(
                        shown.resolve(path.toString())
                                + " is a file or a link, not a folder: remove it, or choose another folder with --to",
                        e);
            }
            return false;
        }
    }

    private void sweep(Descriptor folder) {
        try {
            if (swept.add(Files.readAttributes(folder.path(), BasicFileAttributes.class)
                    .fileKey())) {
                PartFiles.removeAbandoned(folder.path());
            }
        } catch (IOException e) {
            // Writing to the folder reports the problem.
        }
    }

    @Override
    public void close() {
        root.close();
    }
}
