package ringpull.cli.setup;

import java.io.IOException;
import java.io.PrintWriter;
import java.net.URI;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import ringpull.cli.common.MirrorOption;
import ringpull.host.setup.ClientOutcome;
import ringpull.host.setup.ClientSetup;
import ringpull.host.setup.SetupFailed;

/** The base of the {@code ringpull setup} commands for clients that need a list of registries. */
abstract class RegistrySetupCommand implements Callable<Integer> {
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

    abstract ClientSetup setup(List<String> registries, URI mirror, boolean dryRun);

    @Override
    public Integer call() throws SetupFailed, IOException {
        ClientSetup setup = setup(registries, mirror.url(options.undo()), options.dryRun());
        ClientOutcome outcome = options.undo() ? setup.undo() : setup.apply();
        return finish(outcome, options, spec.commandLine().getOut());
    }

    /** Reports the outcome, and returns the exit code. */
    int finish(ClientOutcome outcome, ClientSetupOptions chosen, PrintWriter out) throws IOException {
        return chosen.report(outcome, out);
    }
}
