package ringpull.cli.setup;

import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import ringpull.host.setup.ClientSetup;
import ringpull.host.setup.PodmanSetup;

/** {@code ringpull setup podman}. */
@Command(
        name = "podman",
        header = "Configure podman to use the mirror for the given registries.",
        description = {
            "Writes ringpull.conf into podman's registries.conf.d. podman then tries the mirror on this node first,"
                    + " and falls back to the registry if the mirror is down or does not have the image. CRI-O,"
                    + " skopeo and"
                    + " buildah read the same file. A registry name with a port cannot be used.",
            "",
            "Apptainer reads it, too, but does not fall back to the registry: while the daemon is down, its pulls"
                    + " from these"
                    + " registries fail.",
            "",
            "Running the command again adds registries, and updates the mirror's address. Files that Ringpull did not"
                    + " write are not changed. If one of them has a rule for a registry that would not hold with the"
                    + " mirror, the command leaves that registry alone, prints why, and exits with code 3. Settings for"
                    + " sigstore attachments are repeated for the mirror, in registries.d/ringpull.yaml."
        },
        footer = {
            "  ringpull setup podman docker.io nvcr.io",
            "  ringpull setup podman --undo",
            "",
            "Keys of --json: written, removed, findings [problem, remedy]"
        })
public final class SetupPodmanCommand extends RegistrySetupCommand {

    @Option(
            names = "--registries-dir",
            paramLabel = "DIRECTORY",
            defaultValue = "/etc/containers/registries.conf.d",
            description = "The directory for additions to registries.conf. Default: ${DEFAULT-VALUE}.")
    private Path directory = PodmanSetup.DIRECTORY;

    @Override
    ClientSetup setup(List<String> registries, URI mirror, boolean dryRun) {
        return new PodmanSetup(directory, registries, mirror, dryRun);
    }
}
