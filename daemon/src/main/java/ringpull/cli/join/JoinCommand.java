package ringpull.cli.join;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.MirrorOption;
import ringpull.cli.join.LocalContainerd.Installation;
import ringpull.cli.join.SeedReport.Way;
import ringpull.core.config.ConfigFile;
import ringpull.core.files.TextFile;
import ringpull.core.pki.RingSecret;
import ringpull.core.text.HostList;
import ringpull.host.setup.DockerSetup;
import ringpull.host.setup.SetupFailed;

/** {@code ringpull join}. */
@Command(
        name = "join",
        header = "Make this node a member of a ring.",
        description = {
            "Run the same command as root on every node, including the seeds. Start with the first seed: a node"
                    + " that is itself a seed can join before the others are up.",
            "",
            "The command first checks that at least one seed responds and has the same secret. If none does,"
                    + " nothing is changed. It then writes the secret to /etc/ringpull/secret, and sets [ring]"
                    + " seeds and [peer] secret_file in ringpull.toml, keeping the rest of the file. It restarts"
                    + " the daemon, configures containerd as \"ringpull setup containerd --config-path\" does, and"
                    + " lists the members. containerd is restarted if it has not loaded the new configuration;"
                    + " containers keep running.",
            "",
            "Exits with code 3 if the node stays alone, or if other nodes cannot connect to one of its ports.",
            "",
            "The command is safe to repeat: it completes an interrupted run, and restarts the daemon only for settings"
                    + " that a reload cannot apply. \"ringpull leave\" undoes it."
        },
        footer = {
            "  ringpull secret --file ring.secret",
            "  ringpull join node-1 node-2 --secret-file ring.secret --unpack",
            "  pass show ring | ringpull join node-1 node-2 --secret -"
        })
public final class JoinCommand implements Callable<Integer> {
    /** A daemon finds its seeds within seconds, but a busy host can take much longer. */
    private static final Duration JOIN_TIMEOUT = Duration.ofSeconds(60);

    /** If no seed responds, the daemon either knows other members already, or is unlikely to find any. */
    private static final int REJOIN_ONE_IN = 6;

    private static final String STANDARD_INPUT = "-";
    private static final int SECRET_BYTES_MAX = 1 << 16;
    private static final Pattern SECRET = Pattern.compile("[0-9A-Fa-f]{64}");

    private static final Pattern HOST_LIST = Pattern.compile("[\\w.,\\[\\]-]+(?::[0-9]+)?");

    /** More seeds than this only slow down a join. */
    private static final int SEEDS_OF_LIST = 3;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Parameters(
            arity = "1..*",
            paramLabel = "SEED",
            description =
                    "The nodes that the others contact to find the ring. Name one or two, the same on every node. The"
                            + " format is that of [ring] seeds: a host name or an address, with an optional port. Of a"
                            + " Slurm host list, such as 'node-[001-128]', the first three nodes become the seeds.")
    private List<String> seeds = List.of();

    @Option(
            names = {"--secret-file", "--secret"},
            paramLabel = "FILE",
            description = {
                "The file with the ring's secret, created by \"ringpull secret\". \"-\" reads it from standard input.",
                "Default: the file that [peer] secret_file names, or /etc/ringpull/secret."
            })
    private Optional<String> secret = Optional.empty();

    @Option(
            names = "--address",
            paramLabel = "ADDRESS",
            description = "The address at which the other nodes reach this one: an IP address, an interface name, or a"
                    + " network such as 10.1.0.0/16. Sets [peer] address. Default: the address from which this"
                    + " node reaches the seeds.")
    private Optional<String> address = Optional.empty();

    @Option(
            names = "--rdma",
            paramLabel = "NETWORK",
            split = ",",
            description = "Transfer blobs over the RDMA adapters in this network, such as 10.8.0.0/16, or with this"
                + " interface name. Blobs are then NOT encrypted, also over TCP. Sets [peer] rdma and data, and lets"
                + " the systemd unit use the adapters. Exits with code 3 if this host cannot use RDMA.")
    private List<String> rdma = new ArrayList<>();

    @Option(
            names = "--unpack",
            description = "Also enable two root services: the unpacker, which unpacks images on all cores, and the"
                    + " helper, which shares containerd's images unless [containerd] share is \"off\". Neither is"
                    + " enabled if containerd does not run, or serves only Docker. A later join without this option"
                    + " leaves them on.")
    private boolean unpack;

    @Option(
            names = "--no-containerd",
            description = "Do not configure containerd. For nodes without containerd, or where another tool"
                    + " configures it.")
    private boolean withoutContainerd;

    @Option(
            names = "--no-docker",
            description =
                    "Do not configure Docker Engine, which is otherwise done as by \"ringpull setup docker\" if it is"
                            + " running.")
    private boolean withoutDocker;

    @Option(
            names = "--config",
            paramLabel = "FILE",
            defaultValue = "/etc/ringpull/ringpull.toml",
            description = "The daemon's configuration file. Default: ${DEFAULT-VALUE}.")
    private Path config = ConfigFile.STANDARD;

    private final Installation containerd;
    private final Duration timeout;

    public JoinCommand(Installation containerd) {
        this(containerd, JOIN_TIMEOUT);
    }

    /** @param timeout how long to wait for the daemon to see another member */
    JoinCommand(Installation containerd, Duration timeout) {
        this.containerd = containerd;
        this.timeout = timeout;
    }

    @Override
    public Integer call() throws IOException, InterruptedException, SetupFailed {
        PrintWriter out = spec.commandLine().getOut();
        NodeFiles files = NodeFiles.read(config);
        List<RingSecret> secrets = secrets(files);
        LocalDaemon daemon = new LocalDaemon(files.config().node().controlSocket(), out);
        NodeFiles.Plan plan;
        try {
            plan = files.joining(seeds(), address, rdma, secrets);
        } catch (ManualEditRequired e) {
            daemon.report(e);
            return ExitCode.ACTION_NEEDED;
        }
        if (!withoutContainerd || (!withoutDocker && DockerSetup.isWanted(containerd.docker()))) {
            var _ = MirrorOption.urlForRuntimes(plan.config().mirror()); // fails before anything has changed
        }
        SeedReport report = SeedReport.ask(plan.config(), secrets);
        report.lines().forEach(out::println);
        if (report.way() == Way.NONE && !plan.changesNothing()) {
            throw new CommandFailed(ExitCode.FAILED, "nothing was changed, because no seed accepted this node");
        }
        if (plan.changesNothing()) {
            out.println("nothing to change: this node has these seeds and this secret");
        }
        files.write(plan).forEach(out::println);
        if (!rdma.isEmpty()) {
            out.println("with RDMA, blobs are not encrypted, also when this node sends them over TCP");
            daemon.allowRdma();
        }

        if (!daemon.follow(files.file(), plan.toml().isEmpty())) {
            return ExitCode.ACTION_NEEDED;
        }
        // Only the first seed may be alone after joining. If no seed responded, this node may already be a member.
        Duration wait = report.way() == Way.NONE ? timeout.dividedBy(REJOIN_ONE_IN) : timeout;
        boolean met =
                report.way() == Way.FIRST ? daemon.meets(1, wait) : daemon.meets(2, wait) && daemon.isReachable(wait);
        LocalRuntimes runtimes = LocalRuntimes.of(containerd, plan.config(), out);
        RootServices services = RootServices.of(files, out);
        // The services come first, because containerd may have no socket for a moment after the next step has restarted
        // it.
        boolean done = !unpack || services.enable(runtimes.containerd());
        done &= runtimes.use(daemon.socket(), !withoutContainerd, !withoutDocker);
        if (!unpack && !withoutContainerd) {
            services.suggestHelper();
        }
        boolean rdmaWorks = rdma.isEmpty() || daemon.canUseRdma(plan.config());
        out.println();
        daemon.printMembers();
        return met && done && rdmaWorks ? ExitCode.DONE : ExitCode.ACTION_NEEDED;
    }

    /** Expands host lists. An IPv6 address has brackets too, and a path or a DNS name after a scheme may have commas. */
    private List<String> seeds() throws CommandFailed {
        try {
            return seeds.stream()
                    .flatMap(seed -> HOST_LIST.matcher(seed).matches()
                            ? HostList.expand(seed).stream().limit(SEEDS_OF_LIST)
                            : Stream.of(seed))
                    .toList();
        } catch (IllegalArgumentException e) {
            throw usage(String.valueOf(e.getMessage()));
        }
    }

    private List<RingSecret> secrets(NodeFiles files) throws IOException {
        if (secret.isEmpty() && Files.notExists(files.secretFile())) {
            throw usage("this node has no secret: pass the ring's secret with --secret-file. For a new ring, create"
                    + " one with: ringpull secret --file ring.secret");
        }
        if (secret.isEmpty()) {
            return RingSecret.read(files.secretFile());
        }
        if (secret.get().equals(STANDARD_INPUT)) {
            return RingSecret.parse("standard input", TextFile.ascii(System.in.readNBytes(SECRET_BYTES_MAX)));
        }
        if (SECRET.matcher(secret.get()).matches()) {
            throw usage("--secret takes a file, or - for standard input: a secret on the command line is visible to"
                    + " every user of this host");
        }
        return RingSecret.parse(secret.get(), TextFile.readAscii(Path.of(secret.get()), SECRET_BYTES_MAX));
    }

    private static CommandFailed usage(String message) {
        return new CommandFailed(ExitCode.WRONG_USAGE, message);
    }
}
