package ringpull.cli;

import java.nio.file.Path;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import ringpull.host.containerd.LazySnapshotter;

/** {@code ringpull setup soci}. */
@Command(
        name = "soci",
        header = "Make soci-snapshotter ask the daemon on this node first, for the layers of some registries.",
        description = {
            "soci-snapshotter mounts images before their layers are here, and reads pieces of them when they are"
                    + " needed. It has a list of mirrors of its own. This command writes the daemon into it; the"
                    + " snapshotter turns to the registry if the daemon is down.",
            "",
            "For manifests containerd is asked: run \"ringpull setup containerd\", too. SOCI's indexes come from the"
                    + " registry: the snapshotter asks no mirror for them.",
            "",
            "Running the command again adds registries, and writes the mirror's address anew. All else in the file"
                + " stays as it is. If it has other mirrors for a registry, or the snapshotter must be restarted, the"
                + " command says so, and exits with code 3."
        },
        footer = {
            "  ringpull setup soci docker.io public.ecr.aws",
            "  ringpull setup soci --undo",
            "",
            "Keys of --json: written, removed, findings [problem, remedy]"
        })
final class SetupSociCommand extends SnapshotterSetupCommand {
    @Option(
            names = "--soci-config",
            paramLabel = "FILE",
            defaultValue = "/etc/soci-snapshotter-grpc/config.toml",
            description = "The snapshotter's configuration file. Default: ${DEFAULT-VALUE}.")
    private Path file = Path.of("");

    SetupSociCommand() {
        super(LazySnapshotter.SOCI);
    }

    @Override
    Path file() {
        return file;
    }
}
