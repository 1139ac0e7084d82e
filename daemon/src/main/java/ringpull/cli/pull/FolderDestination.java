package ringpull.cli.pull;

import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.api.client.PullStream;
import ringpull.cli.common.ControlCommand;
import ringpull.cli.common.Json;
import ringpull.cli.common.Text;
import ringpull.cli.pull.PullCommand.Placed;
import ringpull.volume.folder.PlacedLayer;
import ringpull.volume.pull.AtomicWriter;
import ringpull.volume.pull.FolderWriter;
import ringpull.volume.pull.ListingCheck;
import ringpull.volume.pull.PullTarget;
import ringpull.volume.pull.ShareLister;

/** Writes files into the folder of {@code --to} as they arrive. */
final class FolderDestination implements Destination {
    private final ControlCommand command;
    private final boolean terminal;
    private final FolderWriter to;
    private final PlacedView results;
    private final ListingCheck listings;

    /** The files of shares that this command reads itself. */
    private Set<PullTarget> direct = Set.of();

    /** Whether one line at the end counts the files of a listed folder. */
    private boolean hasTotal;

    FolderDestination(
            ControlCommand command, boolean terminal, FolderWriter to, PlacedView results, ListingCheck listings) {
        this.command = command;
        this.terminal = terminal;
        this.to = to;
        this.results = results;
        this.listings = listings;
    }

    @Override
    public void plan(ControlClient daemon, List<PullTarget> all) throws CommandFailed {
        ShareLister.checkForCopy(daemon, all); // a refusal must leave no folder
        direct = Set.copyOf(directFiles(all));
        List<PullTarget> pulled = without(all, direct);
        hasTotal = !command.json()
                && all.size() > 1
                && !pulled.isEmpty()
                && pulled.stream().allMatch(file -> file.listedBytes().isPresent());
    }

    @Override
    public void fill(ControlClient daemon, PullLoop loop, List<PullTarget> all) throws CommandFailed {
        try {
            // The existing file of a URL is compared first, so that nothing is added to the files of another version.
            List<PullTarget> names =
                    all.stream().filter(target -> target.listed().isEmpty()).toList();
            loop.run(daemon, names.stream().filter(to::has).toList(), true);
            List<PullTarget> listed = loop.begin(
                    all.stream().filter(target -> target.listed().isPresent()).toList());
            if (!listed.isEmpty()) {
                write(
                        listed,
                        direct::contains,
                        Optional.of(new ListedView.Downloads(
                                daemon, loop, (report, file) -> withOutcome(results.placed(report, List.of(file))))));
            }
            loop.run(daemon, names, true);
            to.end();
        } finally {
            to.disconnect();
        }
        loop.printTotal();
        if (hasTotal) {
            listings.run();
            line(results.folder()
                    + (to instanceof AtomicWriter && loop.failed() > 0
                            ? " is unchanged"
                            : " has " + (all.size() - loop.failed()) + " of " + all.size() + " files"));
        }
    }

    @Override
    public void receive(TargetPull pull) throws CommandFailed {
        to.begin(pull.target);
        Optional<PullStream> sent = pull.download();
        if (pull.report.failed() > 0) {
            pull.finish(Optional::empty);
            return;
        }
        results.showIn(pull::show, pull::expect);
        Optional<List<PlacedLayer>> layers = to.write(pull.daemon, pull.target, pull.report, sent, pull.events);
        if (layers.isEmpty()) {
            pull.repeat();
        } else {
            pull.finish(() -> Optional.of(withOutcome(results.placed(pull.report, layers.get()))));
        }
    }

    /** Adds what a failure means for the folder. */
    private Placed withOutcome(Placed placed) {
        String line = placed.line();
        String failure = placed.failure().isEmpty() ? "" : placed.failure() + to.warning();
        if (!failure.isEmpty() && to instanceof AtomicWriter) {
            line = results.folder() + " was not changed";
            failure += ". " + line;
        }
        return new Placed(placed.key(), placed.json(), hasTotal ? "" : line, failure);
    }

    @Override
    public void checkMayContinue(PullTarget failed, String message) throws CommandFailed {
        if (to.has(failed)) {
            throw new CommandFailed(
                    ExitCode.FAILED,
                    message + ". No further files were written, because " + results.folder()
                            + " may hold another version: empty it, or use --atomic with a new path");
        }
    }

    @Override
    public String warning() {
        return to.warning();
    }

    /** Selects the files of shared file systems that this command copies itself, and says why. */
    private List<PullTarget> directFiles(List<PullTarget> all) {
        List<PullTarget> unshared = ShareLister.withoutCtime(all);
        if (!unshared.isEmpty()) {
            command.err()
                    .println("ringpull: the file system of "
                            + unshared.getFirst().name()
                            + " has no reliable ctime, so it is not shared:"
                            + " this command copies its files directly. To share a bucket, name the bucket itself");
        }
        List<PullTarget> small = ShareLister.tooSmall(all);
        if (!small.isEmpty()) {
            command.err()
                    .println("ringpull: this command copies " + small.size()
                            + " small files itself, so each node reads them from the server. To share them, pack"
                            + " them into one squashfs file");
        }
        return Stream.concat(unshared.stream(), small.stream()).toList();
    }

    private static List<PullTarget> without(List<PullTarget> all, Collection<PullTarget> some) {
        return all.stream().filter(Predicate.not(Set.copyOf(some)::contains)).toList();
    }

    /** Copies files of shares while the daemon is not running. */
    void copyDirectly(List<PullTarget> shared) throws CommandFailed {
        write(shared, _ -> true, Optional.empty());
        to.end();
    }

    private void write(
            List<PullTarget> listed, Predicate<PullTarget> isDirect, Optional<ListedView.Downloads> downloads)
            throws CommandFailed {
        List<PlacedLayer> copied;
        try (ListedView view = new ListedView(command, terminal, listed.size(), downloads)) {
            results.showIn(view::writes, _ -> {});
            to.write(downloads.map(ListedView.Downloads::daemon), listed, isDirect, view);
            copied = view.copied();
        }
        if (copied.isEmpty()) {
            return;
        }
        Placed placed = results.placed("", true, copied);
        if (command.json()) {
            Json.print(command.out(), Json.object().set(placed.key(), placed.json()));
        } else if (!hasTotal) {
            line(placed.line());
        }
        if (!placed.failure().isEmpty()) {
            throw new CommandFailed(ExitCode.FAILED, placed.failure());
        }
    }

    private void line(String text) {
        command.out().println(terminal ? Text.wrapped(text) : text);
    }

    @Override
    public void close() {
        to.close();
    }
}
