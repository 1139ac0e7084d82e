package ringpull.cli.join;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ExitCode;
import ringpull.cli.setup.ClientSetupOptions;
import ringpull.core.config.Config;
import ringpull.host.setup.DockerPaths;
import ringpull.host.setup.DockerSetup;
import ringpull.host.setup.SetupFailed;

/** The steps of {@code join} and {@code leave} for this node's container runtimes. */
record LocalRuntimes(LocalContainerd containerd, PrintWriter out) {
    static LocalRuntimes of(LocalContainerd.Installation installation, Config config, PrintWriter out)
            throws CommandFailed {
        return new LocalRuntimes(LocalContainerd.of(installation, config, out), out);
    }

    /**
     * Configures containerd, and Docker if it is running. A containerd that only Docker uses needs nothing.
     *
     * @param daemon the daemon's control socket
     * @return false if the operator must take action
     */
    boolean use(Path daemon, boolean withContainerd, boolean withDocker)
            throws IOException, InterruptedException, SetupFailed {
        DockerPaths paths = containerd.installation().docker();
        boolean done = !withContainerd || containerd.isOnlyForDocker() || containerd.use(daemon);
        if (withDocker && DockerSetup.isWanted(paths)) {
            done &= report(docker().apply(containerd.precedence()));
        }
        return done;
    }

    /** @return false if the operator must take action */
    boolean leave() throws SetupFailed, InterruptedException {
        boolean released = containerd.leave();
        return report(docker().undo()) && released;
    }

    private DockerSetup docker() {
        return new DockerSetup(containerd.installation().docker(), containerd.mirror(), false);
    }

    private boolean report(DockerSetup.Outcome outcome) {
        return new ClientSetupOptions().report(outcome.files(), outcome.summary(), out) == ExitCode.DONE;
    }
}
