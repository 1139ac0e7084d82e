package ringpull.cli.setup;

import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import ringpull.host.setup.ClientSetup;
import ringpull.host.setup.LazySnapshotter;
import ringpull.host.setup.SnapshotterSetup;

/** {@code ringpull setup soci}. */
@Command(
        name = "soci",
        header = "Configure soci-snapshotter to use the mirror for the given registries.",
        description = {
            "soci-snapshotter mounts images before their layers are downloaded, and reads byte ranges on demand. It"
                    + " has its own list of mirrors, to which this command adds the daemon. The snapshotter falls"
                    + " back to the registry if the daemon is down.",
            "",
            "containerd downloads the manifests, so run \"ringpull setup containerd\", too. The snapshotter always"
                    + " downloads SOCI indexes from the registry.",
            "",
            "Running the command again adds registries, and updates the mirror's address. The rest of the file is"
                    + " kept. If the file has other mirrors for a registry, or the snapshotter must be restarted, the"
                    + " command says so, and exits with code 3."
        },
        footer = {
            "  ringpull setup soci docker.io public.ecr.aws",
            "  ringpull setup soci --undo",
            "",
            "Keys of --json: written, removed, findings [problem, remedy]"
        })
public final class SetupSociCommand extends RegistrySetupCommand {
    @Option(
            names = "--soci-config",
            paramLabel = "FILE",
            defaultValue = "/etc/soci-snapshotter-grpc/config.toml",
            description = "The snapshotter's configuration file. Default: ${DEFAULT-VALUE}.")
    private Path file = Path.of("");

    @Override
    ClientSetup setup(List<String> registries, URI mirror, boolean dryRun) {
        return new SnapshotterSetup(LazySnapshotter.SOCI, file, registries, mirror, dryRun);
    }
}
