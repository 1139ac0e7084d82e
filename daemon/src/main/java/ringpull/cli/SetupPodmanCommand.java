package ringpull.cli;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import ringpull.host.setup.ClientOutcome;
import ringpull.host.setup.PodmanSetup;
import ringpull.host.setup.SetupFailed;

/** {@code ringpull setup podman}. */
@Command(
        name = "podman",
        header = "Configure podman to use the mirror for the given registries.",
        description = {
            "Writes ringpull.conf into podman's registries.conf.d. podman then tries the mirror on this node first,"
                    + " and falls back to the registry if the mirror is down or does not have the image. CRI-O,"
                    + " skopeo and"
                    + " buildah read the same file.",
            "",
            "Apptainer reads it, too, but does not fall back to the registry: while the daemon is down, its pulls"
                    + " from these"
                    + " registries fail.",
            "",
            "Running the command again adds registries, and updates the mirror's address. Files that Ringpull did"
                    + " not write are not changed. If one of them has a table for a registry, the command prints what"
                    + " to add there, and exits with code 3."
        },
        footer = {
            "  ringpull setup podman docker.io nvcr.io",
            "  ringpull setup podman --undo",
            "",
            "Keys of --json: written, removed, findings [problem, remedy]"
        })
final class SetupPodmanCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Parameters(
            arity = "0..*",
            paramLabel = "REGISTRY",
            description = {
                "Registries as image references name them, without a port.",
                "Default: those that the command has written before."
            })
    private List<String> registries = List.of();

    @Mixin
    private MirrorOption mirror = new MirrorOption();

    @Option(
            names = "--registries-dir",
            paramLabel = "DIRECTORY",
            defaultValue = "/etc/containers/registries.conf.d",
            description = "The directory for additions to registries.conf. Default: ${DEFAULT-VALUE}.")
    private Path directory = PodmanSetup.DIRECTORY;

    @Mixin
    private ClientSetupOptions options = new ClientSetupOptions();

    @Override
    public Integer call() throws SetupFailed, IOException {
        PodmanSetup setup = new PodmanSetup(directory, registries, mirror.url(options.undo()), options.dryRun());
        ClientOutcome outcome = options.undo() ? setup.undo() : setup.apply();
        return options.tell(outcome, spec.commandLine().getOut());
    }
}
