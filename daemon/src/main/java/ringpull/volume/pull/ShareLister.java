package ringpull.volume.pull;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemLoopException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Predicate;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.core.blob.Reference;
import ringpull.core.files.PathFilter;
import ringpull.core.limits.Periodic;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.host.os.Consistency;

/** Lists the files of {@code file://} names, and says which of them the daemon takes. Used for one command. */
public final class ShareLister {
    private static final int REPORTED_LINKS_MAX = 10;

    /** A download of a file up to this size takes longer than a copy, and needs more requests to the server. */
    private static final int SMALL_BYTES_MAX = 256 << 10;

    /** More small files than this are a data set, and not the side files of a model. */
    private static final int SMALL_FILES_MAX = 1000;

    private final Path controlSocket;
    private final Optional<Path> copy;
    private final Consumer<String> notes;
    private final Map<Path, Path> folderLinks = new HashMap<>();

    /**
     * @param copy the folder that receives the files in place
     * @param notes are for the user, and may come from another thread
     */
    public ShareLister(Path controlSocket, Optional<Path> copy, Consumer<String> notes) {
        this.copy = copy;
        this.controlSocket = controlSocket;
        this.notes = notes;
    }

    /** A file, or those below a folder that the filter selects. Fails unless all can be read. */
    public Listing list(Reference.Shared name, PathFilter filter) throws CommandFailed {
        Path top;
        try {
            top = name.path();
        } catch (IllegalArgumentException e) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, String.valueOf(e.getMessage()));
        }
        Map<Path, ShareClient.Place> places = new HashMap<>();
        ShareWalk walk =
                new ShareWalk(top, filter, folderLinks, folder -> places.computeIfAbsent(folder, this::locate), copy);
        ShareWalk.Tree tree = run(walk, top);
        report(tree.remarks());
        if (tree.files().isEmpty()) {
            throw new CommandFailed(
                    ExitCode.NOT_FOUND,
                    filter.selectsAll() ? top + " has no files" : "--include and --exclude select no file of " + top);
        }
        // Each file is checked only until the end of its own read.
        return new Listing(
                name.text(), tree.files().stream().map(PullTarget::of).toList(), tree.others(), () -> {
                    if (!run(walk, top).equals(tree)) {
                        throw new CommandFailed(
                                ExitCode.FAILED,
                                top + " changed during the pull: pull it again when its writer has finished."
                                        + " If you used --to without --atomic, empty that folder first");
                    }
                });
    }

    private ShareClient.Place locate(Path folder) {
        return ShareClient.locate(controlSocket, folder);
    }

    private ShareWalk.Tree run(ShareWalk walk, Path top) throws CommandFailed {
        AtomicLong seen = new AtomicLong(walk.steps.get());
        try (Periodic watch = Periodic.platform("share-listing")) {
            watch.start(Timeouts.STANDARD.of(Wait.SHARE_STALL), () -> {
                long steps = walk.steps.get();
                if (seen.getAndSet(steps) == steps) {
                    notes.accept("waits for the server of " + top + ", which does not answer");
                    var _ = locate(top); // the daemon then probes the share, and lists it as a problem
                }
            });
            return walk.run();
        } catch (IOException e) {
            throw explain(e);
        }
    }

    private void report(List<String> links) {
        links.stream().limit(REPORTED_LINKS_MAX).forEach(notes);
        if (links.size() > REPORTED_LINKS_MAX) {
            notes.accept("further links that dangle or leave the shares: " + (links.size() - REPORTED_LINKS_MAX));
        }
    }

    private static CommandFailed explain(IOException failure) {
        return switch (failure) {
            case NoSuchFileException e -> new CommandFailed(ExitCode.NOT_FOUND, e.getFile() + " does not exist");
            case AccessDeniedException e ->
                new CommandFailed(
                        ExitCode.FAILED,
                        "cannot open " + e.getFile()
                                + ": Permission denied. Ask its owner for access, or, if it is a subfolder, add"
                                + " --exclude NAME/");
            case FileSystemLoopException e ->
                new CommandFailed(ExitCode.FAILED, e.getFile() + " links to a folder above it: add --exclude NAME/");
            default -> new CommandFailed(ExitCode.FAILED, String.valueOf(failure.getMessage()));
        };
    }

    /**
     * Shows all files to the daemon first. So a refusal comes before any download, and its wait for recently changed files runs for all
     * of them at once.
     */
    public static void check(ControlClient daemon, List<PullTarget> targets) throws CommandFailed {
        if (targets.stream().filter(target -> ListedPath.of(target).isPresent()).count() > 1) {
            checkEach(daemon, targets);
        }
    }

    /**
     * Like {@link #checkEach}, for {@code --to}. It leaves out the files {@link #withoutCtime}. Of the files that are {@link #tooSmall},
     * one in each folder shows that a share has them.
     */
    public static void checkForCopy(ControlClient daemon, List<PullTarget> targets) throws CommandFailed {
        Set<PullTarget> small = Set.copyOf(tooSmall(targets));
        Set<Path> folders = new HashSet<>();
        checkEach(
                daemon,
                targets.stream()
                        .filter(Predicate.not(ShareLister::lacksCtime))
                        .filter(target -> !small.contains(target)
                                || folders.add(ListedPath.of(target)
                                        .orElseThrow()
                                        .real()
                                        .resolveSibling("")))
                        .toList());
    }

    /** Like {@link #check}, also for a single file. */
    public static void checkEach(ControlClient daemon, List<PullTarget> targets) throws CommandFailed {
        List<ListedPath> listed = targets.stream()
                .flatMap(target -> ListedPath.of(target).stream())
                .toList();
        if (!listed.isEmpty()) {
            try (ShareClient client = new ShareClient(daemon)) {
                for (ListedPath file : listed) {
                    var _ = client.pass(file);
                }
            }
        }
    }

    /** The files that {@code --to} copies itself, because the daemon refuses their file system. */
    public static List<PullTarget> withoutCtime(List<PullTarget> targets) {
        return targets.stream().filter(ShareLister::lacksCtime).toList();
    }

    private static boolean lacksCtime(PullTarget target) {
        return ListedPath.of(target)
                .filter(file -> file.consistency() == Consistency.NO_CTIME)
                .isPresent();
    }

    /** The other files that {@code --to} copies itself, because that is faster. */
    public static List<PullTarget> tooSmall(List<PullTarget> targets) {
        List<PullTarget> small = targets.stream()
                .filter(Predicate.not(ShareLister::lacksCtime))
                .filter(target -> ListedPath.of(target)
                        .filter(file -> file.status().sizeBytes() <= SMALL_BYTES_MAX)
                        .isPresent())
                .toList();
        return small.size() > SMALL_FILES_MAX ? small : List.of();
    }
}
