package ringpull.cli.pull;

import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.PullStream;
import ringpull.cli.common.ControlCommand;
import ringpull.cli.common.Text;
import ringpull.v1.Contents;
import ringpull.v1.ResolveRequest;
import ringpull.volume.pull.FilesAhead;
import ringpull.volume.pull.FirstVersions;
import ringpull.volume.pull.PullTarget;

/** Gives targets their turns at a destination. After a restart of the daemon, it continues with those that have not ended. */
final class PullLoop {
    final ControlCommand command;
    final boolean terminal;
    final Destination destination;
    final Options options;
    final FirstVersions versions = new FirstVersions();
    private final Failures failures;

    /** The targets whose result has been printed, and whether they have succeeded. */
    private final IdentityHashMap<PullTarget, Boolean> ended = new IdentityHashMap<>();

    private final long beganNanos = System.nanoTime();
    private PullSummary.Bytes listedBytes = PullSummary.Bytes.NONE;
    private int listedFiles;
    private Optional<FileCount> many = Optional.empty();

    interface Options {
        ResolveRequest of(PullTarget target) throws CommandFailed;
    }

    /** Reports a target's failure, or throws to end the loop. */
    interface Failures {
        void report(ControlClient daemon, PullTarget target, CommandFailed failure) throws CommandFailed;
    }

    PullLoop(ControlCommand command, boolean terminal, Destination destination, Options options, Failures failures) {
        this.command = command;
        this.terminal = terminal;
        this.destination = destination;
        this.options = options;
        this.failures = failures;
    }

    /** Pulls the targets in order. Unless {@code mayExceedSpace}, listed files that do not fit together are refused first. */
    void run(ControlClient daemon, List<PullTarget> all, boolean mayExceedSpace) throws CommandFailed {
        List<PullTarget> targets =
                all.stream().filter(Predicate.not(ended::containsKey)).toList();
        many = targets.size() > PullView.LINES_MAX
                ? Optional.of(new FileCount(targets.size(), "files", System::nanoTime))
                : Optional.empty();
        Optional<PullTarget> listed =
                targets.stream().filter(target -> target.listed().isPresent()).findFirst();
        ResolveRequest early = ResolveRequest.newBuilder()
                .setWillRead(listed.isPresent() && options.of(listed.get()).getWillRead())
                .build();
        try (FilesAhead ahead = FilesAhead.of(daemon, targets, mayExceedSpace, early)) {
            for (PullTarget target : targets) {
                ahead.advance();
                try (TargetPull pull = new TargetPull(this, daemon, target, ahead)) {
                    destination.receive(pull);
                    ended.put(target, true);
                } catch (CommandFailed e) {
                    failures.report(daemon, target, e);
                    ended.put(target, false);
                }
            }
        }
    }

    /** Adds a file of a bucket or a share to the total. */
    void count(PullSummary.Bytes file) {
        listedFiles++;
        listedBytes = listedBytes.plus(file);
        many.flatMap(FileCount::add).ifPresent(command.out()::println);
    }

    /** Whether it is a file of a bucket or a share that has too many for a line each. */
    boolean isOneOfMany(PullTarget target) {
        return many.isPresent() && target.listedBytes().isPresent();
    }

    void printTotal() {
        if (listedFiles > 0) {
            String line = listedBytes.line(
                    listedFiles + (listedFiles == 1 ? " file" : " files"),
                    (System.nanoTime() - beganNanos) / 1e9,
                    "the server");
            command.out().println(terminal ? Text.wrapped(line) : line);
        }
    }

    int failed() {
        return Collections.frequency(ended.values(), false);
    }

    /** Pins what was pulled before a restart of the daemon, so that the remaining names cannot evict it. */
    void holdAgain(ControlClient daemon) throws CommandFailed {
        for (Map.Entry<PullTarget, Boolean> earlier : ended.entrySet()) {
            if (earlier.getValue()) {
                PullTarget target = earlier.getKey();
                Contents contents = atFirstVersion(daemon, target).resolve(daemon, options.of(target), _ -> {});
                try (PullStream call = target.fetch(daemon, contents, false, _ -> {})) {
                    call.checkArrived();
                }
            }
        }
    }

    PullTarget atFirstVersion(ControlClient daemon, PullTarget target) throws CommandFailed {
        return target.as(versions.name(
                daemon,
                options.of(target).toBuilder()
                        .setName(target.reference().text())
                        .build()));
    }
}
