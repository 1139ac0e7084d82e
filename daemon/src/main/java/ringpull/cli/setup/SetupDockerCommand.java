package ringpull.cli.setup;

import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;
import ringpull.cli.common.MirrorOption;
import ringpull.host.setup.DockerPaths;
import ringpull.host.setup.DockerSetup;
import ringpull.host.setup.Precedence;
import ringpull.host.setup.SetupFailed;

/** {@code ringpull setup docker}. */
@Command(
        name = "docker",
        header = "Configure Docker Engine to use the mirror on this node.",
        description = {
            "Puts the mirror first in registry-mirrors in /etc/docker/daemon.json, which Docker uses for Docker Hub."
                + " Docker 28 and newer with the containerd image store also gets hosts.toml files in"
                + " /etc/docker/certs.d, for all registries. Docker falls back to the registry if the mirror is down"
                + " or does not have the image.",
            "",
            "Docker must be running. It is reloaded, not restarted, so containers keep running. The command is safe to"
                + " repeat. Repeat it after you upgrade Docker, or change its registry-mirrors or insecure-registries."
        },
        footer = {
            "  ringpull setup docker",
            "  ringpull setup docker --undo",
            "",
            "Keys of --json: written, removed, findings [problem, remedy]"
        })
public final class SetupDockerCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Mixin
    private MirrorOption mirror = new MirrorOption();

    @Option(
            names = "--skip",
            description = "Undo the setup, and make \"ringpull join\" and \"ringpull status\" ignore Docker.")
    private boolean skip;

    @Mixin
    private ClientSetupOptions options = new ClientSetupOptions();

    @Override
    public Integer call() throws SetupFailed, IOException, InterruptedException {
        DockerSetup setup = new DockerSetup(DockerPaths.STANDARD, mirror.url(options.undo() || skip), options.dryRun());
        DockerSetup.Outcome outcome = options.undo()
                ? setup.undo()
                : skip ? setup.skip() : setup.apply(Precedence.of(mirror.configuration()));
        return options.report(
                outcome.files(), outcome.summary(), spec.commandLine().getOut());
    }
}
