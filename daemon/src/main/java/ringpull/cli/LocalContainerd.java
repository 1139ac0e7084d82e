package ringpull.cli;

import java.io.IOException;
import java.io.PrintWriter;
import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import ringpull.cli.join.Service;
import ringpull.core.config.Config;
import ringpull.host.containerd.Setup;
import ringpull.host.containerd.SetupFailed;
import ringpull.host.containerd.SetupOutcome;

/** The containerd on this node, pointed at the mirror or away from it: {@code ringpull setup
 * containerd --config-path} does the same. */
record LocalContainerd(Installation installation, URI mirror, PrintWriter out) {
    private static final String ACTION = "action needed";

    /** The locations of containerd's files and, if it is installed, of its program. */
    record Installation(Path hostsDirectory, Path config, Optional<Path> program) {
        static Installation find() {
            return new Installation(Setup.HOSTS_DIRECTORY, Setup.CONTAINERD_CONFIG, Setup.installed());
        }
    }

    static LocalContainerd of(Installation installation, Config config, PrintWriter out) throws CommandFailed {
        return new LocalContainerd(installation, MirrorOption.urlOf(config.mirror()), out);
    }

    /**
     * Has it ask the mirror first. It is restarted only if it goes by a configuration that is older than its files.
     *
     * @param daemon the control socket of the one that has the mirror
     * @return false if something is left for a person to do
     */
    boolean use(Path daemon) throws IOException, InterruptedException, SetupFailed {
        SetupOutcome outcome = setup().applyWithPath();
        print(outcome);
        SetupContainerdCommand.findings(ACTION, outcome.findings(), out);
        if (!outcome.findings().isEmpty()) {
            if (installation.program().isEmpty()) {
                out.println("if no containerd runs here, leave it out with --no-containerd");
            }
            return false;
        }
        MirrorTrial trial = MirrorTrial.run(outcome.socket(), daemon, Optional.empty());
        if (trial.equals(MirrorTrial.NOT_ASKED) && Service.CONTAINERD.isKnown()) {
            Service.CONTAINERD.restart();
            out.println("restarted: containerd, which went by an older configuration; running containers stay");
            trial = MirrorTrial.run(outcome.socket(), daemon, Optional.empty());
        }
        if (trial.equals(MirrorTrial.NOT_ASKED)) {
            SetupContainerdCommand.findings(ACTION, List.of(MirrorTrial.FINDING), out);
            return false;
        }
        out.println(
                trial.equals(MirrorTrial.ASKED)
                        ? "containerd was asked for an image, and turned to this node first"
                        : "containerd will ask this node first; not tried: " + trial.text());
        return true;
    }

    /**
     * Makes containerd pull from the registries again.
     *
     * @return false if a {@code hosts.toml} that somebody else wrote still names the mirror
     */
    boolean leave() throws SetupFailed {
        SetupOutcome outcome = setup().undo();
        print(outcome);
        SetupContainerdCommand.findings(ACTION, outcome.findings(), out);
        return outcome.findings().isEmpty();
    }

    private Setup setup() {
        return new Setup(
                installation.hostsDirectory(),
                installation.config(),
                installation.program(),
                Optional.empty(),
                mirror,
                false,
                false);
    }

    private void print(SetupOutcome outcome) {
        outcome.written().forEach(file -> out.println("in place: " + file));
        outcome.backups().forEach(file -> out.println("backup: " + file));
        outcome.removed().forEach(file -> out.println("removed: " + file));
    }
}
