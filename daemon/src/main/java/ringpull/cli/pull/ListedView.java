package ringpull.cli.pull;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.cli.common.ControlCommand;
import ringpull.cli.common.Text;
import ringpull.cli.pull.PullCommand.Placed;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.ResolveRequest;
import ringpull.volume.folder.PlacedLayer;
import ringpull.volume.pull.ListedProgress;
import ringpull.volume.pull.PullReport;
import ringpull.volume.pull.PullTarget;

/** Shows how the files of buckets and shares are written. Each that the daemon downloads has a result of its own, like a name. */
final class ListedView implements ListedProgress, AutoCloseable {
    private final ControlCommand command;
    private final PullView view;
    private final Consumer<ImagePullEvent> shown;
    private final Optional<Downloads> downloads;
    private final List<PlacedLayer> copied = new ArrayList<>();
    private final Thread onInterrupt;
    private final long beganNanos = System.nanoTime();
    private boolean hasCopyFailed;

    /** @param result describes what has become of one file */
    record Downloads(ControlClient daemon, PullLoop loop, BiFunction<PullReport, PlacedLayer, Placed> result) {}

    /** @param downloads empty if the daemon is not running */
    ListedView(ControlCommand command, boolean terminal, int files, Optional<Downloads> downloads) {
        this.command = command;
        this.downloads = downloads;
        view = new PullView(command.out(), terminal, System::nanoTime);
        shown = view.listener(command.err(), state -> !command.json());
        onInterrupt = Thread.ofPlatform()
                .name("interrupted")
                .unstarted(() -> command.err().println(Text.wrapped("ringpull: " + view.interrupt())));
        Runtime.getRuntime().addShutdownHook(onInterrupt);
        view.expectWritten(files);
    }

    @Override
    public ResolveRequest options(PullTarget file) throws CommandFailed {
        return downloads.orElseThrow().loop.options.of(file);
    }

    @Override
    public void downloads(ImagePullEvent event) {
        if (!event.hasContents()) {
            shown.accept(TargetPull.asFile(event));
        }
    }

    /** Shows the progress of writing. A file's end is shown with its result. */
    void writes(ImagePullEvent.Blob file) {
        if (!command.json() && file.getState() == ImagePullEvent.State.RUNNING) {
            view.showWritten(file);
        }
    }

    private void show(PlacedLayer file) {
        if (!command.json()) {
            view.showWritten(PlacedView.event(file));
        }
    }

    @Override
    public void copied(PlacedLayer file) {
        copied.add(file);
        hasCopyFailed |= file.state().isFailure();
        show(file);
    }

    /** The files that the command has read itself. */
    List<PlacedLayer> copied() {
        return copied;
    }

    @Override
    public void ended(PullTarget file, PullReport report, PlacedLayer placed, Optional<CommandFailed> failure)
            throws CommandFailed {
        if (hasCopyFailed && placed.state() == PlacedLayer.State.SKIPPED) {
            return; // the command fails with the cause
        }
        Downloads pull = downloads.orElseThrow();
        boolean hasArrived = failure.isEmpty() && report.failed() == 0;
        if (hasArrived) {
            show(placed);
        }
        view.withoutBars(() -> pull.loop.end(pull.daemon, file, () -> {
            if (failure.isPresent()) {
                throw failure.get();
            }
            pull.loop.finish(
                    pull.daemon,
                    file,
                    report,
                    beganNanos,
                    () -> hasArrived ? Optional.of(pull.result.apply(report, placed)) : Optional.empty());
        }));
    }

    @Override
    public void close() {
        TargetPull.forget(onInterrupt);
        view.end();
    }
}
