package ringpull.cli.pull;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.api.client.PullStream;
import ringpull.cli.common.ControlCommand;
import ringpull.cli.common.Json;
import ringpull.cli.common.Text;
import ringpull.cli.pull.PullCommand.Placed;
import ringpull.v1.Contents;
import ringpull.v1.ResolveRequest;
import ringpull.volume.pull.FilesAhead;
import ringpull.volume.pull.FirstVersions;
import ringpull.volume.pull.PullReport;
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
    private boolean areMany;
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
        List<PullTarget> targets = begin(all);
        many = areMany ? Optional.of(new FileCount(targets.size(), "files", System::nanoTime)) : Optional.empty();
        Optional<PullTarget> listed =
                targets.stream().filter(target -> target.listed().isPresent()).findFirst();
        ResolveRequest early = ResolveRequest.newBuilder()
                .setWillRead(listed.isPresent() && options.of(listed.get()).getWillRead())
                .build();
        try (FilesAhead ahead = FilesAhead.of(daemon, targets, mayExceedSpace, early)) {
            for (PullTarget target : targets) {
                ahead.advance();
                end(daemon, target, () -> {
                    try (TargetPull pull = new TargetPull(this, daemon, target, ahead)) {
                        destination.receive(pull);
                    }
                });
            }
        }
    }

    /** Returns the targets that have not ended. */
    List<PullTarget> begin(List<PullTarget> all) {
        List<PullTarget> targets =
                all.stream().filter(Predicate.not(ended::containsKey)).toList();
        areMany = targets.size() > PullView.LINES_MAX;
        many = Optional.empty();
        return targets;
    }

    interface Step {
        void run() throws CommandFailed;
    }

    /** Runs the last step of a target, and notes its outcome. Throws if the loop must end. */
    void end(ControlClient daemon, PullTarget target, Step step) throws CommandFailed {
        try {
            step.run();
            ended.put(target, true);
        } catch (CommandFailed e) {
            failures.report(daemon, target, e);
            ended.put(target, false);
        }
    }

    /** Prints the summary of a download, and then the destination's result. Throws if either has failed. */
    void finish(ControlClient daemon, PullTarget target, PullReport report, long beganNanos, TargetPull.Placing placing)
            throws CommandFailed {
        if (report.failed() > 0) {
            daemon.checkRunning(); // before a result is printed
        }
        PullSummary summary = new PullSummary(target, report, (System.nanoTime() - beganNanos) / 1e9);
        if (!command.json()) {
            if (!isOneOfMany(target)) {
                command.out().println(wrapped(summary.version()));
            }
            if (target.listedBytes().isEmpty()) {
                command.out().println(wrapped(summary.sums()));
            } else if (report.failed() == 0) {
                count(summary.bytes());
            }
        }
        Optional<Placed> placed = placing.run();
        if (command.json()) {
            ObjectNode json = summary.json();
            placed.ifPresent(result -> json.set(result.key(), result.json()));
            Json.print(command.out(), json);
        } else if (placed.isPresent() && !placed.get().line().isEmpty()) {
            command.out().println(wrapped(placed.get().line()));
        }
        if (!report.note().isEmpty()) {
            command.err().println(wrapped("ringpull: " + report.note()));
        }
        String failure = placed.map(Placed::failure).orElse("");
        if (!failure.isEmpty()) {
            throw new CommandFailed(ExitCode.FAILED, report.reason(), failure);
        }
        report.checkArrived();
    }

    private Object wrapped(String text) {
        return terminal ? Text.wrapped(text) : text;
    }

    /** Adds a file of a bucket or a share to the total. */
    private void count(PullSummary.Bytes file) {
        listedFiles++;
        listedBytes = listedBytes.plus(file);
        many.flatMap(FileCount::add).ifPresent(command.out()::println);
    }

    /** Whether it is a file of a bucket or a share that has too many for a line each. */
    boolean isOneOfMany(PullTarget target) {
        return areMany && target.listedBytes().isPresent();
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
