package ringpull.cli.join;

import java.io.IOException;
import java.io.PrintWriter;
import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import ringpull.api.client.CommandFailed;
import ringpull.cli.common.MirrorOption;
import ringpull.cli.setup.MirrorTrial;
import ringpull.cli.setup.Service;
import ringpull.cli.setup.SetupContainerdCommand;
import ringpull.core.config.Config;
import ringpull.host.setup.DockerPaths;
import ringpull.host.setup.Precedence;
import ringpull.host.setup.Setup;
import ringpull.host.setup.SetupFailed;
import ringpull.host.setup.SetupOutcome;

/** Adds the mirror to the local containerd or removes it, like {@code ringpull setup containerd --config-path}. */
public record LocalContainerd(Installation installation, URI mirror, Precedence precedence, PrintWriter out) {
    private static final String ACTION = "action needed";

    /** The locations of containerd's files and, if it is installed, of its program; and those of Docker. */
    public record Installation(Path hostsDirectory, Path config, Optional<Path> program, DockerPaths docker) {
        public static Installation find() {
            return new Installation(
                    Setup.HOSTS_DIRECTORY, Setup.CONTAINERD_CONFIG, Setup.installed(), DockerPaths.STANDARD);
        }
    }

    static LocalContainerd of(Installation installation, Config config, PrintWriter out) throws CommandFailed {
        return new LocalContainerd(installation, MirrorOption.urlOf(config.mirror()), Precedence.of(config), out);
    }

    /**
     * Configures containerd to try the mirror first, and restarts it only if it has not loaded that configuration.
     *
     * @param daemon the daemon's control socket
     * @return false if the operator must take action
     */
    boolean use(Path daemon) throws IOException, InterruptedException, SetupFailed {
        SetupOutcome outcome = setup().applyInFront();
        print(outcome);
        SetupContainerdCommand.findings(ACTION, outcome.advice(), out);
        SetupContainerdCommand.findings(ACTION, outcome.findings(), out);
        if (!outcome.findings().isEmpty()) {
            if (installation.program().isEmpty()) {
                out.println("if this node has no containerd, skip this step with --no-containerd");
            }
            return false;
        }
        MirrorTrial trial = MirrorTrial.run(outcome.socket(), daemon, Optional.empty());
        if (trial.equals(MirrorTrial.NOT_ASKED) && Service.CONTAINERD.isKnown()) {
            Service.CONTAINERD.restart();
            out.println("restarted: containerd, to load its new configuration; containers keep running");
            trial = MirrorTrial.run(outcome.socket(), daemon, Optional.empty());
        }
        if (trial.equals(MirrorTrial.NOT_ASKED)) {
            SetupContainerdCommand.findings(ACTION, List.of(MirrorTrial.FINDING), out);
            return false;
        }
        out.println(
                trial.equals(MirrorTrial.ASKED)
                        ? "test pull: containerd used this node's mirror"
                        : "containerd will use this node's mirror; test pull skipped: " + trial.text());
        out.println(SetupContainerdCommand.ctrHint(outcome));
        return outcome.advice().isEmpty();
    }

    /**
     * Makes containerd pull from the registries again.
     *
     * @return false if a {@code hosts.toml} that Ringpull did not write still names the mirror
     */
    boolean leave() throws SetupFailed {
        SetupOutcome outcome = setup().undo();
        print(outcome);
        SetupContainerdCommand.findings(ACTION, outcome.findings(), out);
        return outcome.findings().isEmpty();
    }

    /** Whether this node's containers are Docker's, and its containerd, if it has one, serves no kubelet. */
    boolean isOnlyForDocker() throws SetupFailed {
        return installation.docker().isRunning() && setup().lacksCri();
    }

    Setup.Locations locations() throws IOException {
        return setup().locations();
    }

    private Setup setup() {
        return new Setup(
                installation.hostsDirectory(),
                installation.config(),
                installation.program(),
                Optional.empty(),
                mirror,
                false,
                false,
                precedence);
    }

    private void print(SetupOutcome outcome) {
        SetupContainerdCommand.inPlace("", outcome.written(), outcome.changed(), out);
        outcome.backups().forEach(file -> out.println("backup: " + file));
        outcome.removed().forEach(file -> out.println("removed: " + file));
    }
}
