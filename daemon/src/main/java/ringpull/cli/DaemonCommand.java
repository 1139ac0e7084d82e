package ringpull.cli;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import ringpull.host.setup.HostsRegistration;

/** {@code ringpull daemon}. */
@Command(
        name = "daemon",
        header = "Run the daemon in the foreground.",
        description = {
            "Runs the daemon until it receives SIGTERM or SIGINT. The daemon opens the registry mirror for"
                    + " containerd, the ports for other members, the metrics page, and the control socket for the"
                    + " other commands. On shutdown it accepts no new requests, gives running requests"
                    + " the time in [node] stop_grace to finish, and leaves the ring.",
            "",
            "SIGHUP reloads the configuration file, like ringpull reload.",
            "",
            "Until the daemon is ready, its ports refuse connections, so that containerd falls back to the registry"
                    + " immediately."
        },
        footer = {
            "  ringpull daemon",
            "  ringpull daemon --config ./ringpull.toml",
            "",
            "To run it as a service: systemctl enable --now ringpull"
        })
final class DaemonCommand implements Callable<Integer> {
    private final DaemonStarter starter;

    @Option(
            names = "--config",
            paramLabel = "FILE",
            description = {
                "The configuration file. Every key has a default.",
                "Default: /etc/ringpull/ringpull.toml if it exists."
            })
    private Optional<Path> config = Optional.empty();

    @Option(
            names = "--hosts-dir",
            paramLabel = "DIRECTORY",
            description = {
                "Register the mirror with containerd while the daemon runs: write hosts.toml into this directory"
                        + " (containerd's config_path), and remove it on shutdown.",
                "For Kubernetes; elsewhere run ringpull setup containerd once."
            })
    private Optional<Path> hostsDirectory = Optional.empty();

    @Option(
            names = "--force",
            description = "With --hosts-dir: also add the mirror to hosts.toml files that Ringpull did not write, until"
                    + " the daemon stops.")
    private boolean force;

    DaemonCommand(DaemonStarter starter) {
        this.starter = starter;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        return starter.run(config, hostsDirectory.map(directory -> new HostsRegistration(directory, force)));
    }
}
