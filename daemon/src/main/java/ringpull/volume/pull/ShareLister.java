package ringpull.volume.pull;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemLoopException;
import java.nio.file.FileVisitOption;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.core.blob.Reference;
import ringpull.core.files.PathFilter;
import ringpull.host.os.Consistency;

/** Lists the files of a {@code file://} name, with the rights of this process. It follows symbolic links. */
public final class ShareLister extends SimpleFileVisitor<Path> {
    private static final int FILES_MAX = 250_000;

    /** A download of a file up to this size takes longer than a copy, and needs more requests to the server. */
    private static final int SMALL_BYTES_MAX = 256 << 10;

    /** More small files than this are a data set, and not the side files of a model. */
    private static final int SMALL_FILES_MAX = 1000;

    private final Path top;
    private final PathFilter filter;
    private final List<ListedFile> files = new ArrayList<>();
    private final Consistency.Finder mounts = new Consistency.Finder();

    private ShareLister(Path top, PathFilter filter) {
        this.top = top;
        this.filter = filter;
    }

    /** A file, or those below a folder that the filter selects. Fails unless all can be read. */
    public static List<PullTarget> list(Reference.Shared name, PathFilter filter) throws CommandFailed {
        ShareLister lister;
        try {
            lister = new ShareLister(name.path(), filter);
            Files.walkFileTree(lister.top, Set.of(FileVisitOption.FOLLOW_LINKS), Integer.MAX_VALUE, lister);
        } catch (IllegalArgumentException e) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, String.valueOf(e.getMessage()));
        } catch (IOException e) {
            throw explain(e);
        }
        if (lister.files.isEmpty()) {
            throw new CommandFailed(
                    ExitCode.NOT_FOUND,
                    filter.selectsAll()
                            ? lister.top + " has no files"
                            : "--include and --exclude select no file of " + lister.top);
        }
        return lister.files.stream()
                .sorted(Comparator.comparing(ListedFile::name))
                .map(PullTarget::of)
                .toList();
    }

    /** Fails unless the name still has these files. Each of them was checked only until the end of its own read. */
    public static void checkUnchanged(Reference.Shared name, PathFilter filter, List<PullTarget> listed)
            throws CommandFailed {
        if (!list(name, filter).equals(listed)) {
            throw new CommandFailed(
                    ExitCode.FAILED,
                    name.path() + " changed during the pull: pull it again when its writer has finished,"
                            + " and empty the folder of --to first, unless it is --atomic");
        }
    }

    private static CommandFailed explain(IOException failure) {
        return switch (failure) {
            case NoSuchFileException e -> new CommandFailed(ExitCode.NOT_FOUND, e.getFile() + " does not exist");
            case AccessDeniedException e ->
                new CommandFailed(ExitCode.FAILED, "cannot open " + e.getFile() + ": Permission denied");
            case FileSystemLoopException e ->
                new CommandFailed(ExitCode.FAILED, e.getFile() + " links to a folder above it: add --exclude for it");
            default -> new CommandFailed(ExitCode.FAILED, String.valueOf(failure.getMessage()));
        };
    }

    /**
     * Shows all files to the daemon first. So a refusal comes before any download, and its wait for recently changed files runs for all
     * of them at once.
     */
    public static void check(ControlClient daemon, List<PullTarget> targets) throws CommandFailed {
        List<ListedFile> listed =
                targets.stream().flatMap(target -> target.shared().stream()).toList();
        if (listed.size() > 1) {
            try (ShareClient client = new ShareClient(daemon)) {
                for (ListedFile file : listed) {
                    var _ = client.pass(file);
                }
            }
        }
    }

    /** The files that {@code --to} copies itself, because the daemon refuses their file system. */
    public static List<PullTarget> withoutCtime(List<PullTarget> targets) {
        return targets.stream()
                .filter(target -> target.shared()
                        .filter(file -> file.consistency() == Consistency.NO_CTIME)
                        .isPresent())
                .toList();
    }

    /** The files that {@code --to} copies itself, because that is faster. */
    public static List<PullTarget> tooSmall(List<PullTarget> targets) {
        List<PullTarget> small = targets.stream()
                .filter(target -> target.shared()
                        .filter(file -> file.status().sizeBytes() <= SMALL_BYTES_MAX)
                        .isPresent())
                .toList();
        return small.size() > SMALL_FILES_MAX ? small : List.of();
    }

    private String name(Path path) {
        return String.valueOf(path.equals(top) ? path.getFileName() : top.relativize(path));
    }

    private boolean isExcluded(Path folder) {
        return !folder.equals(top) && !new PathFilter(List.of(), filter.exclude()).selects(name(folder) + "/");
    }

    @Override
    public FileVisitResult visitFile(Path path, BasicFileAttributes attributes) throws IOException {
        if (!filter.selects(name(path))) {
            return FileVisitResult.CONTINUE;
        }
        if (!attributes.isRegularFile()) {
            throw new IOException(path + (attributes.isSymbolicLink() ? " is a broken link" : " is not a regular file")
                    + ": remove it, or add --exclude for it");
        }
        if (files.size() == FILES_MAX) {
            throw new IOException(top + " has more than " + FILES_MAX + " files: select some with --include");
        }
        files.add(ListedFile.of(path, name(path), mounts));
        return FileVisitResult.CONTINUE;
    }

    @Override
    public FileVisitResult visitFileFailed(Path path, IOException failure) throws IOException {
        if (!isExcluded(path)) {
            throw failure;
        }
        return FileVisitResult.CONTINUE;
    }
}
