package ringpull.cli.pull;

import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.PullStream;
import ringpull.cli.common.ControlCommand;
import ringpull.cli.common.Text;
import ringpull.cli.pull.PullCommand.Placed;
import ringpull.core.blob.Reference;
import ringpull.v1.Contents;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.ResolveRequest;
import ringpull.volume.pull.FilesAhead;
import ringpull.volume.pull.PullReport;
import ringpull.volume.pull.PullTarget;

/** One target's turn: its download, its progress and its result. */
final class TargetPull implements AutoCloseable {
    final ControlClient daemon;
    final PullTarget target;
    private final FilesAhead ahead;
    final PullReport report = new PullReport();
    final Consumer<ImagePullEvent> events;
    private final PullLoop loop;
    private final ControlCommand command;

    private final PullView view;
    private final Thread onInterrupt;
    private final long beganNanos = System.nanoTime();
    private Optional<PullStream> call = Optional.empty();
    private boolean isClosed;

    /** Returns what the destination has done with the target. */
    interface Placing {
        Optional<Placed> run() throws CommandFailed;
    }

    TargetPull(PullLoop loop, ControlClient daemon, PullTarget target, FilesAhead ahead) {
        this.loop = loop;
        this.daemon = daemon;
        this.target = target;
        this.ahead = ahead;
        command = loop.command;
        view = new PullView(command.out(), loop.terminal, System::nanoTime);
        boolean isQuiet = loop.destination.isQuiet();
        Predicate<ImagePullEvent.State> isVisible =
                state -> !command.json() && isShown(state) && !(isQuiet && state == ImagePullEvent.State.HERE);
        Consumer<ImagePullEvent> shown = view.listener(command.err(), isVisible);
        events = loop.versions.noting(target.reference().text(), event -> {
            shown.accept(forPeople(event));
            report.add(event);
        });
        onInterrupt = Thread.ofPlatform().name("interrupted").unstarted(this::reportInterrupt);
        if (!isQuiet) {
            Runtime.getRuntime().addShutdownHook(onInterrupt);
        }
    }

    /** The daemon and the JSON output give files the role of a layer. The files of a model are shown by their paths. */
    private ImagePullEvent forPeople(ImagePullEvent event) {
        boolean isFile = target.isSingleFile() || target.isPublished() || target.reference() instanceof Reference.Added;
        return isFile ? asFile(event) : event;
    }

    static ImagePullEvent asFile(ImagePullEvent event) {
        return event.getBlob().getRole().equals("layer")
                ? event.toBuilder()
                        .setBlob(event.getBlob().toBuilder().setRole("file"))
                        .build()
                : event;
    }

    private void reportInterrupt() {
        command.err().println(Text.wrapped("ringpull: " + view.interrupt() + loop.destination.warning()));
    }

    /** The request for a destination that resolves the target itself. */
    ResolveRequest request() throws CommandFailed {
        String name = loop.atFirstVersion(daemon, target).reference().text();
        return loop.options.of(target).toBuilder().setName(name).build();
    }

    /**
     * Downloads the target. For a copy of more than one file, it only resolves it, and the writer requests the files.
     *
     * @return present if the daemon is about to send a copy's single file, for which the store has no space
     */
    Optional<PullStream> download() throws CommandFailed {
        if (ahead.await(events)) {
            return Optional.empty();
        }
        ResolveRequest options = loop.options.of(target);
        Contents contents = loop.atFirstVersion(daemon, target).resolve(daemon, options, events);
        if (options.getCopy() && !report.isSingleFile()) {
            return Optional.empty();
        }
        call = Optional.of(target.fetch(daemon, contents, options.getCopy(), events));
        return call.get().await().flatMap(_ -> call);
    }

    /** Shows the progress of writing. */
    void show(ImagePullEvent.Blob blob) {
        // Without a daemon, every remaining file fails, and is written later.
        if (!command.json()
                && isShown(blob.getState())
                && (blob.getState() != ImagePullEvent.State.FAILED || !daemon.hasStopped())) {
            view.showWritten(blob);
        }
    }

    /** Announces the number of files that are written. */
    void expect(int files) {
        view.expectWritten(files);
    }

    /** One of many files has a line only if it fails. */
    private boolean isShown(ImagePullEvent.State state) {
        return !loop.isOneOfMany(target) || (state != ImagePullEvent.State.DONE && state != ImagePullEvent.State.HERE);
    }

    /** Ends this attempt without a result, and passes the target's newest version to the destination. */
    void repeat() throws CommandFailed {
        close();
        loop.versions.forget(target.reference().text());
        try (TargetPull next = new TargetPull(loop, daemon, target, ahead)) {
            loop.destination.receive(next);
        }
    }

    /** Prints the summary of the download, and then the destination's result. Throws if either has failed. */
    void finish(Placing placing) throws CommandFailed {
        close();
        loop.finish(daemon, target, report, beganNanos, placing);
    }

    @Override
    public void close() {
        if (!isClosed) {
            isClosed = true;
            call.ifPresent(PullStream::close);
            forget(onInterrupt);
            view.end();
        }
    }

    static void forget(Thread onInterrupt) {
        try {
            Runtime.getRuntime().removeShutdownHook(onInterrupt);
        } catch (IllegalStateException e) {
            // The hook is already running: the user has pressed Ctrl-C.
        }
    }
}
