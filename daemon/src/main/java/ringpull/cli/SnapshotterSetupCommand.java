package ringpull.cli;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import ringpull.host.setup.ClientOutcome;
import ringpull.host.setup.LazySnapshotter;
import ringpull.host.setup.SetupFailed;
import ringpull.host.setup.SnapshotterSetup;

/** The base of the {@code ringpull setup} commands for each {@link LazySnapshotter}. */
abstract class SnapshotterSetupCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Parameters(
            arity = "0..*",
            paramLabel = "REGISTRY",
            description = {
                "Registries as image references name them.",
                "Default: those that the command has written before."
            })
    private List<String> registries = List.of();

    @Mixin
    private MirrorOption mirror = new MirrorOption();

    @Mixin
    private ClientSetupOptions options = new ClientSetupOptions();

    private final LazySnapshotter snapshotter;

    SnapshotterSetupCommand(LazySnapshotter snapshotter) {
        this.snapshotter = snapshotter;
    }

    /** The snapshotter's configuration. */
    abstract Path file();

    @Override
    public Integer call() throws SetupFailed, IOException {
        SnapshotterSetup setup =
                new SnapshotterSetup(snapshotter, file(), registries, mirror.url(options.undo()), options.dryRun());
        ClientOutcome outcome = options.undo() ? setup.undo() : setup.apply();
        return options.tell(outcome, spec.commandLine().getOut());
    }
}
