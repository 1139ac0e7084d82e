package ringpull.cli.service;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;
import ringpull.api.admin.StartCheck;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.MirrorOption;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Repository;
import ringpull.core.config.Config;
import ringpull.core.config.ConfigFile;
import ringpull.host.setup.CrioRegistration;
import ringpull.host.setup.HostsRegistration;
import ringpull.host.setup.ImageVerifier.WhenDown;
import ringpull.host.setup.PodVerifier;
import ringpull.host.setup.Registrations;
import ringpull.host.setup.SetupFailed;

/** {@code ringpull daemon}. */
@Command(
        name = "daemon",
        header = "Run the daemon in the foreground.",
        description = {
            "Runs the daemon until it receives SIGTERM or SIGINT. The daemon opens the registry mirror for containerd,"
                + " the ports for other members, the metrics page, and the control socket for the other commands. On"
                + " shutdown it keeps answering until running downloads have finished, for at most [node] stop_grace,"
                + " and leaves the ring.",
            "",
            "With --check, the command only checks whether the daemon could start: the configuration, the secrets,"
                    + " certificates and keys that it names, the directories, the addresses and the ports. It changes"
                    + " nothing, and works beside a running daemon. Run it as the daemon's user, because root can read"
                    + " every file. Exits with code 1 if it finds an error.",
            "",
            "SIGHUP reloads the configuration file, like ringpull reload.",
            "",
            "Until the daemon is ready, its ports refuse connections, so that containerd falls back to the registry"
                    + " immediately. During a restart by systemd, connections to the mirror wait instead."
        },
        footer = {
            "  ringpull daemon",
            "  ringpull daemon --config ./ringpull.toml",
            "  sudo -u ringpull ringpull daemon --check",
            "",
            "To run it as a service: systemctl enable --now ringpull"
        })
public final class DaemonCommand implements Callable<Integer> {
    private final DaemonStarter starter;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Option(
            names = "--config",
            paramLabel = "FILE",
            description = {
                "The configuration file. Every key has a default.",
                "Default: /etc/ringpull/ringpull.toml if it exists."
            })
    private Optional<Path> config = Optional.empty();

    @Option(names = "--check", description = "Check the configuration, and exit.")
    private boolean check;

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

    @Option(
            names = "--crio-registry",
            paramLabel = "REGISTRY",
            description =
                    "For the Helm chart, in place of --hosts-dir: register the mirror with CRI-O for this registry"
                            + " while the daemon runs, as ringpull setup podman does. May be repeated.")
    private List<String> crioRegistries = new ArrayList<>();

    @Option(
            names = "--verifier",
            paramLabel = "off|allow|refuse",
            description = "For the Helm chart: keep containerd's image verifier installed. While the daemon is down, it"
                    + " allows or refuses the images that a [[policy]] table enforces. With off, such a table is"
                    + " reported as a problem.")
    private Optional<String> verifier = Optional.empty();

    @Option(
            names = "--kubelet-dir",
            paramLabel = "DIRECTORY",
            description =
                    "With --verifier: the kubelet's root directory. The verifier deletes itself when that has had no"
                            + " Pod of the chart for two minutes. Default: /var/lib/kubelet.")
    private Path kubelet = Path.of("/var/lib/kubelet");

    @Option(
            names = "--image",
            paramLabel = "IMAGE",
            description = "With --verifier: the daemon's own image. Its repository is exempt.")
    private Optional<String> image = Optional.empty();

    @Option(
            names = "--exempt",
            paramLabel = "REPOSITORY[@DIGEST]",
            description = "With --verifier=refuse: is pulled unchecked while the daemon is down. May be repeated.")
    private List<String> exempt = new ArrayList<>();

    public DaemonCommand(DaemonStarter starter) {
        this.starter = starter;
    }

    @Override
    public Integer call() throws IOException, InterruptedException, CommandFailed {
        Registrations containerd = new Registrations(
                hostsDirectory.map(directory -> new HostsRegistration(directory, force)), crio(), verifier());
        return check ? check() : starter.run(config, containerd);
    }

    private int check() throws IOException {
        Path file = config.orElse(ConfigFile.STANDARD);
        Config settings = MirrorOption.configuration(config);
        List<String> warnings = new ArrayList<>(ConfigFile.warnings(file, settings));
        warnings.addAll(StartCheck.run(settings, portsOfDaemon(settings.node().controlSocket())));
        StartCheck.store(settings);
        if (Files.exists(settings.node().state())) {
            String owner = Files.getOwner(settings.node().state()).getName();
            if (!owner.equals("root") && "root".equals(System.getProperty("user.name"))) {
                warnings.add("root can read files that the daemon's user cannot: repeat this with sudo -u " + owner);
            }
        }
        warnings.forEach(warning -> spec.commandLine().getErr().println("ringpull: " + warning));
        spec.commandLine()
                .getOut()
                .println(
                        Files.exists(file) ? file + " is valid" : file + " does not exist, and the defaults are valid");
        return ExitCode.DONE;
    }

    /** Empty if no daemon runs. */
    private static Set<Integer> portsOfDaemon(Path socket) throws CommandFailed {
        try (ControlClient daemon = ControlClient.open(socket)) {
            return daemon.status().getPortsList().stream()
                    .map(port -> URI.create("http://" + port.getAddress()).getPort())
                    .collect(Collectors.toSet());
        } catch (CommandFailed e) {
            if (e.exitCode() == ExitCode.NO_DAEMON) {
                return Set.of();
            }
            throw e;
        }
    }

    private Optional<CrioRegistration> crio() throws CommandFailed {
        if (crioRegistries.isEmpty()) {
            return Optional.empty();
        }
        if (hostsDirectory.isPresent()) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "--crio-registry and --hosts-dir exclude each other");
        }
        try {
            return Optional.of(CrioRegistration.of(crioRegistries));
        } catch (SetupFailed e) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "--crio-registry: " + e.getMessage());
        }
    }

    private Optional<PodVerifier.Options> verifier() throws CommandFailed {
        if (verifier.isEmpty()) {
            return Optional.empty();
        }
        Optional<WhenDown> whenDown = switch (verifier.get()) {
            case "off" -> Optional.empty();
            case "allow" -> Optional.of(WhenDown.ALLOW);
            case "refuse" -> Optional.of(WhenDown.REFUSE);
            default -> throw new CommandFailed(ExitCode.WRONG_USAGE, "--verifier is off, allow or refuse");
        };
        if (exempt.stream().anyMatch(name -> name.matches("[^@]*:[^/@]*"))) {
            throw new CommandFailed(
                    ExitCode.WRONG_USAGE,
                    "--exempt takes no tag, because a tag can be moved: write REPOSITORY or REPOSITORY@DIGEST");
        }
        try {
            return Optional.of(new PodVerifier.Options(
                    whenDown,
                    kubelet,
                    image.map(DaemonCommand::inRegistry),
                    exempt.stream().map(DaemonCommand::inRegistry).toList()));
        } catch (IllegalArgumentException e) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "--image or --exempt is not valid: " + e.getMessage());
        }
    }

    private static ImageName inRegistry(String text) {
        ImageName name = ImageName.parse(text);
        if (!(name.source() instanceof Repository)) {
            throw new IllegalArgumentException(name + " is not in a registry");
        }
        return name;
    }
}
