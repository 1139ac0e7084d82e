package ringpull.cli.setup;

import java.io.IOException;
import java.io.PrintWriter;
import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import ringpull.host.setup.ClientOutcome;
import ringpull.host.setup.ClientSetup;
import ringpull.host.setup.Crio;
import ringpull.host.setup.PodmanSetup;
import ringpull.host.setup.SetupFinding;

/** {@code ringpull setup podman}. */
@Command(
        name = "podman",
        header = "Configure podman and CRI-O to use the mirror for the given registries.",
        description = {
            "Writes ringpull.conf into podman's registries.conf.d. podman then tries the mirror on this node first,"
                    + " and falls back to the registry if the mirror is down or does not have the image. CRI-O,"
                    + " skopeo and"
                    + " buildah read the same file. A registry name with a port cannot be used.",
            "",
            "A running CRI-O is reloaded with systemctl, unless it has auto_reload_registries. If that fails, the"
                    + " command exits with code 3.",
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
    private static final Crio CRIO = Crio.STANDARD;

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

    @Override
    int finish(ClientOutcome outcome, ClientSetupOptions chosen, PrintWriter out) throws IOException {
        if (chosen.dryRun() || !needsReload(outcome)) {
            return chosen.report(outcome, out);
        }
        try {
            Service.CRIO.reload();
        } catch (IOException e) {
            return chosen.report(
                    outcome.with(new SetupFinding(
                            "CRI-O ignores this change until it is reloaded, which has failed: " + e.getMessage(),
                            "send it SIGHUP, or restart it; containers keep running")),
                    out);
        }
        CRIO.noteReload();
        return chosen.report(outcome, Optional.of("reloaded: CRI-O; containers keep running"), out);
    }

    private boolean needsReload(ClientOutcome outcome) throws IOException {
        if (!directory.toAbsolutePath().normalize().equals(CRIO.registries())
                || !CRIO.isRunning()
                || CRIO.reloadsItself()) {
            return false;
        }
        for (Path file : outcome.written()) {
            if (!CRIO.hasLoaded(file)) {
                return true;
            }
        }
        return !outcome.changed().isEmpty() || !outcome.removed().isEmpty();
    }
}
